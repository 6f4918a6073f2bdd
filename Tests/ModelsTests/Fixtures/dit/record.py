"""Writes weights.safetensors and recorded.safetensors: a small dit made of diffusers' blocks and PyTorch's convolution."""

import torch
import torch.nn.functional as F
from diffusers.models.attention import BasicTransformerBlock
from safetensors.torch import save_file
from torch import nn

torch.manual_seed(0)
D, SIDE, PATCH, COLOURS = 64, 6, 2, 2
net = nn.Module()
net.map_layer0, net.map_layer1, net.map_label = nn.Linear(D, D), nn.Linear(D, D), nn.Linear(3, D, bias=False)
net.input = nn.Conv2d(COLOURS, D, PATCH + 2, stride=PATCH, padding=1)
net.positions = nn.Parameter(torch.randn((SIDE // PATCH) ** 2, D))
block = BasicTransformerBlock(
    D, 2, 32, activation_fn="gelu-approximate", attention_bias=True, norm_type="ada_norm_single",
    norm_elementwise_affine=False, norm_eps=1e-6)
block.scale_shift_table.data.zero_()
block.norm1.linear = nn.Linear(D, 6 * D)
net.transformer_blocks = nn.ModuleList([block])
net.norm_out = nn.ModuleDict({"linear": nn.Linear(D, 2 * D)})
net.offset, net.gain = (nn.Linear(D, PATCH * PATCH * COLOURS) for _ in range(2))
net.half().float()

x, noise, labels = torch.randn(2, SIDE, SIDE, COLOURS, requires_grad=True), torch.tensor([-0.4, 0.7]), torch.tensor([2, 0])
angles = noise[:, None] * 16 ** torch.linspace(0, 1, D // 2)
waves = torch.cat([angles.cos(), angles.sin()], 1)
embedding = F.silu(net.map_layer1(F.silu(net.map_layer0(waves))) + net.map_label(F.one_hot(labels, 3).float()))
tokens = net.input(x.permute(0, 3, 1, 2)).flatten(2).mT + net.positions
tokens = block(tokens, timestep=block.norm1.linear(embedding))
shift, scale = net.norm_out.linear(embedding)[:, None].chunk(2, 2)
tokens = F.layer_norm(tokens, [D], eps=1e-6) * (1 + scale) + shift
offset, gain = (layer(tokens).view(2, 3, 3, PATCH, PATCH, COLOURS).transpose(2, 3).reshape(x.shape) for layer in (net.offset, net.gain))
output, seed = offset + gain * x, torch.randn(x.shape)
output.backward(seed)

weights = {"model." + name: value for name, value in net.state_dict().items() if "scale_shift_table" not in name}
weights["model.input.weight"] = net.input.weight.permute(0, 2, 3, 1).flatten(1)
save_file({name: value.detach().half().contiguous() for name, value in weights.items()}, "weights.safetensors")
expected = {"x": x, "output": output, "seed": seed, "gradient.x": x.grad, "gradient.model.positions": net.positions.grad,
            "gradient.model.map_layer1.bias": net.map_layer1.bias.grad}
save_file({name: value.detach().contiguous() for name, value in expected.items()}, "recorded.safetensors")
