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
from real_sizes import PARTS, describe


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


def write(root, *names):
    import transformers
    for name in names:
        describe(name, root / name)
        index = json.loads((root / name / "model_index.json").read_text())
        for part in PARTS[name]:
            folder, (library, kind) = root / name / part, index[part]
            config = json.loads((folder / "config.json").read_text())
            with torch.device("meta"):
                if library == "transformers":
                    network = getattr(transformers, kind)(transformers.AutoConfig.from_pretrained(folder))
                else:
                    network = network_class(config).from_config(config)
            write_weights(folder / f"{'model' if library == 'transformers' else 'diffusion_pytorch_model'}.safetensors", network)


def write_transformers(root):
    write(root, "sd35", "pixart")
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
    write(arguments.folder, "sd15", "sdxl")
else:
    (write_transformers if arguments.action == "write" else time_call)(arguments.folder)
