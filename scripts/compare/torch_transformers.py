#!/usr/bin/env python3
"""Writes published models in their real sizes with random weights, and times their transformers in PyTorch.

  torch_transformers.py write FOLDER            FOLDER/sd35 and FOLDER/pixart for 512 pixels, which share T5 XXL: 18 GB
  torch_transformers.py write-unets FOLDER      FOLDER/sd15 and FOLDER/sdxl: 9 GB
  torch_transformers.py time FOLDER/pixart      one call without gradient, to compare with `dmd2 bench model --part forward`

`time` prints one JSON line: seconds (median) and peak resident memory. Needs torch, diffusers and transformers.
"""
import argparse, json, os, resource, shutil, statistics, time
from pathlib import Path

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("action", choices=["write", "write-unets", "time"])
parser.add_argument("folder", type=Path)
parser.add_argument("--precision", choices=["float32", "bfloat16"], default="float32")
parser.add_argument("--threads", type=int, default=os.cpu_count())
parser.add_argument("--repeats", type=int, default=3)
parser.add_argument("--compile", action="store_true")
arguments = parser.parse_args()

import diffusers
import torch

SMALL = Path(__file__).resolve().parent.parent.parent / "Tests/ModelsTests/Fixtures"
VAE = dict(block_out_channels=[128, 256, 512, 512], norm_num_groups=32, layers_per_block=2)
CLIP_L = dict(hidden_size=768, intermediate_size=3072, num_hidden_layers=12, num_attention_heads=12, projection_dim=768)
CLIP_G = dict(hidden_size=1280, intermediate_size=5120, num_hidden_layers=32, num_attention_heads=20, projection_dim=1280)
# What differs from the tests' small pipelines.
PARTS = {
    "sd35": {
        "transformer": dict(
            num_layers=24, num_attention_heads=24, attention_head_dim=64, caption_projection_dim=1536, joint_attention_dim=4096,
            pooled_projection_dim=2048, dual_attention_layers=list(range(13)), pos_embed_max_size=384, sample_size=64),
        "text_encoder": CLIP_L, "text_encoder_2": CLIP_G,
        "text_encoder_3": dict(d_model=4096, d_ff=10240, d_kv=64, num_heads=64, num_layers=24, vocab_size=32128),
        "vae": VAE},
    "pixart": {
        "transformer": dict(
            num_layers=28, num_attention_heads=16, attention_head_dim=72, caption_channels=4096, cross_attention_dim=1152,
            sample_size=64, interpolation_scale=1),
        "vae": VAE},
    "sd15": {
        "unet": dict(
            block_out_channels=[320, 640, 1280, 1280], attention_head_dim=8, cross_attention_dim=768, norm_num_groups=32,
            sample_size=64),
        "text_encoder": CLIP_L, "vae": VAE},
    "sdxl": {
        "unet": dict(
            block_out_channels=[320, 640, 1280], attention_head_dim=[5, 10, 20], cross_attention_dim=2048, norm_num_groups=32,
            transformer_layers_per_block=[1, 2, 10], addition_time_embed_dim=256, projection_class_embeddings_input_dim=2816,
            sample_size=128),
        "text_encoder": CLIP_L, "text_encoder_2": CLIP_G, "vae": VAE},
}


def write_weights(path, network):
    """Writes float16 tensor by tensor, so that memory holds only one. All repeat the same random numbers."""
    shapes = {name: value.shape for name, value in network.state_dict().items() if "embed_tokens" not in name}
    header, offset, pool = {"__metadata__": {"format": "pt"}}, 0, torch.randn(1_000_003)
    for name, shape in shapes.items():
        header[name] = {"dtype": "F16", "shape": list(shape), "data_offsets": [offset, offset := offset + 2 * shape.numel()]}
    text = json.dumps(header).encode()
    text += b" " * (-len(text) % 8)
    with open(path, "wb") as file:
        file.write(len(text).to_bytes(8, "little") + text)
        for name, shape in shapes.items():
            is_gain = len(shape) == 1 and name.endswith("weight")
            numbers = (is_gain + pool * (0.5 * shape[1:].numel() ** -0.5 if len(shape) > 1 else 0.02)).half().numpy()
            for start in range(0, shape.numel(), len(numbers)):
                file.write(numbers[:shape.numel() - start])


def write(root, **models):
    import transformers
    for name, small in models.items():
        shutil.copytree(SMALL / small, root / name, ignore=shutil.ignore_patterns("expected.*", "*.safetensors"))
        index = json.loads((root / name / "model_index.json").read_text())
        for part, changes in PARTS[name].items():
            folder, (library, kind) = root / name / part, index[part]
            config = json.loads((folder / "config.json").read_text()) | changes
            (folder / "config.json").write_text(json.dumps(config, indent=2))
            with torch.device("meta"):
                if library == "transformers":
                    network = getattr(transformers, kind)(transformers.AutoConfig.from_pretrained(folder))
                else:
                    network = network_class(config).from_config(config)
            write_weights(folder / f"{'model' if library == 'transformers' else 'diffusion_pytorch_model'}.safetensors", network)


def write_transformers(root):
    write(root, sd35="transformers/tiny-sd3", pixart="transformers/tiny-pixart")
    shutil.rmtree(root / "pixart/text_encoder")
    (root / "pixart/text_encoder").symlink_to("../sd35/text_encoder_3")


def network_class(config):
    return getattr(diffusers, {"Transformer2DModel": "PixArtTransformer2DModel"}.get(config["_class_name"], config["_class_name"]))


def time_call(folder):
    torch.set_num_threads(arguments.threads)
    kind = getattr(torch, arguments.precision)
    config = json.loads((folder / "transformer/config.json").read_text())
    network = network_class(config).from_pretrained(folder / "transformer", torch_dtype=kind)
    latents = torch.randn(1, config["in_channels"], config["sample_size"], config["sample_size"], dtype=kind)
    if "pooled_projection_dim" in config:
        inputs = dict(encoder_hidden_states=torch.randn(1, 333, 4096, dtype=kind), pooled_projections=torch.randn(1, 2048, dtype=kind))
    else:
        inputs = dict(encoder_hidden_states=torch.randn(1, 300, 4096, dtype=kind), encoder_attention_mask=torch.ones(1, 300))
    if arguments.compile:
        network = torch.compile(network)
    seconds = []
    for _ in range(1 + arguments.repeats):
        start = time.perf_counter()
        with torch.no_grad():
            network(latents, timestep=torch.tensor([999]), **inputs)
        seconds.append(time.perf_counter() - start)
    print(json.dumps({
        "model": folder.name, "precision": arguments.precision, "threads": arguments.threads, "compiled": arguments.compile,
        "seconds": round(statistics.median(seconds[1:]), 3),
        "peak_mib": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024}))


if arguments.action == "write-unets":
    write(arguments.folder, sd15="tiny-sd15", sdxl="tiny-sdxl")
else:
    (write_transformers if arguments.action == "write" else time_call)(arguments.folder)
