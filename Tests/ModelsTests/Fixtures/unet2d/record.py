"""Records three small networks of diffusers' class UNet2DModel beside this file, and what diffusers computes with them.

`old` is like the networks that Google published in 2022, with the weights' names of that time. `new` has today's
defaults. `classes` has these, oblong pictures and `scale_shift`. The weights are random.
Needs torch, diffusers and safetensors.
"""

from pathlib import Path

import torch
from diffusers import DDPMScheduler, UNet2DModel
from safetensors.torch import save_file

SHAPE = {"sample_size": 8, "block_out_channels": (8, 16), "layers_per_block": 1, "norm_num_groups": 4}
BLOCKS = {"down_block_types": ("DownBlock2D", "AttnDownBlock2D"), "up_block_types": ("AttnUpBlock2D", "UpBlock2D")}
KINDS = {
    "old": {
        "attention_head_dim": None, "downsample_padding": 0, "flip_sin_to_cos": False, "freq_shift": 1, "norm_eps": 1e-6,
    },
    "new": {"attention_head_dim": 4},
    "classes": {"sample_size": (8, 12), "num_class_embeds": 3, "resnet_time_scale_shift": "scale_shift"},
}
OLD_NAMES = {"to_q": "query", "to_k": "key", "to_v": "value", "to_out.0": "proj_attn"}


def main():
    for name, options in KINDS.items():
        torch.manual_seed(1)
        folder = Path(__file__).parent / name
        network = UNet2DModel(**SHAPE | BLOCKS | options)
        sample = torch.randn(2, 3, *options.get("sample_size", (8, 8)), requires_grad=True)
        output = network(sample, torch.tensor([3, 700]), torch.tensor([2, 0]) if name == "classes" else None).sample
        output.square().mean().backward()
        network.save_config(folder)
        DDPMScheduler().save_config(folder)
        weights = {key: value.detach().clone() for key, value in network.state_dict().items()}
        if name == "old":
            for new, old in OLD_NAMES.items():
                weights = {key.replace(f".{new}.", f".{old}."): value for key, value in weights.items()}
        save_file(weights, folder / "diffusion_pytorch_model.safetensors")
        numbers = {"sample": sample, "output": output, "gradient": sample.grad}
        # The order of this project: height, width, channels.
        numbers = {key: value.detach().permute(0, 2, 3, 1).contiguous() for key, value in numbers.items()}
        save_file(numbers, folder / "numbers.safetensors")


if __name__ == "__main__":
    main()
