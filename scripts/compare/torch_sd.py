#!/usr/bin/env python3
"""Times Stable Diffusion's networks in PyTorch, to compare with `dmd2 bench model`.

Published shapes, random weights, batch 1. One JSON line per case: seconds (median), TFLOP by the published count, peak
resident memory. Needs torch, diffusers, transformers. Nothing else should run on the machine.

  torch_sd.py --case forward            SD v1.5's U-Net, 512 px, no gradient
  torch_sd.py --case train              the same, forward and backward with a gradient for every weight
  torch_sd.py --case lora               the same, gradients for a LoRA of rank 64 only
  torch_sd.py --case decode             the autoencoder's decoder, 512 px
  torch_sd.py --case sdxl               SDXL's U-Net, 1024 px, no gradient
"""
import argparse, json, os, resource, statistics, time

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("--case", choices=["forward", "train", "lora", "decode", "sdxl"], default="forward")
parser.add_argument("--precision", choices=["float32", "bfloat16"], default="bfloat16")
parser.add_argument("--threads", type=int, default=os.cpu_count())
parser.add_argument("--repeats", type=int, default=3)
parser.add_argument("--compile", action="store_true")
parser.add_argument("--channels-last", action="store_true")
parser.add_argument("--openvino", action="store_true", help="for forward: OpenVINO's time; the memory includes PyTorch's")
arguments = parser.parse_args()

import torch
from diffusers import AutoencoderKL, UNet2DConditionModel
from real_sizes import configuration

torch.set_num_threads(arguments.threads)
torch.manual_seed(0)
kind = getattr(torch, arguments.precision)
torch.set_default_dtype(kind)
TFLOP = {"forward": 0.803, "train": 3 * 0.803, "lora": 2 * 0.803, "decode": 2.515, "sdxl": 6.761}

if arguments.openvino:
    # OpenVINO rounds by itself.
    torch.set_default_dtype(torch.float32)
if arguments.case == "decode":
    network = AutoencoderKL.from_config(configuration("sd15", "vae")).eval()
    latents = torch.randn(1, 4, 64, 64)
    call = lambda: network.decode(latents).sample
else:
    network = UNet2DConditionModel.from_config(configuration("sdxl" if arguments.case == "sdxl" else "sd15", "unet")).eval()
    if arguments.case == "lora":
        from peft import LoraConfig
        network.requires_grad_(False)
        network.add_adapter(LoraConfig(r=64, lora_alpha=8, target_modules=[
            "to_q", "to_k", "to_v", "to_out.0", "proj_in", "proj_out", "ff.net.0.proj", "ff.net.2", "conv1", "conv2",
            "conv_shortcut", "downsamplers.0.conv", "upsamplers.0.conv", "time_emb_proj"]))
    side = 128 if arguments.case == "sdxl" else 64
    latents = torch.randn(1, 4, side, side)
    text = torch.randn(1, 77, network.config.cross_attention_dim)
    added = dict(text_embeds=torch.randn(1, 1280), time_ids=torch.tensor([[1024.0, 1024, 0, 0, 1024, 1024]]).to(kind))
    extra = dict(added_cond_kwargs=added) if arguments.case == "sdxl" else {}
    call = lambda: network(latents, torch.tensor([999]), text, **extra).sample
if arguments.channels_last:
    network, latents = network.to(memory_format=torch.channels_last), latents.to(memory_format=torch.channels_last)
if arguments.compile:
    network = torch.compile(network)
if arguments.openvino:
    import openvino

    class Plain(torch.nn.Module):
        def __init__(self):
            super().__init__()
            self.network = network

        def forward(self, *inputs):
            return self.network(*inputs, return_dict=False)[0]

    inputs = (latents, torch.tensor([999]), text)
    with torch.no_grad():
        model = openvino.convert_model(Plain(), example_input=inputs, input=[value.shape for value in inputs])
    compiled = openvino.Core().compile_model(model, "CPU", {
        "INFERENCE_NUM_THREADS": arguments.threads, "ENABLE_HYPER_THREADING": True,
        "INFERENCE_PRECISION_HINT": {"float32": "f32", "bfloat16": "bf16"}[arguments.precision]})
    call = lambda: compiled([value.numpy() for value in inputs])

def once():
    if arguments.case in ("train", "lora"):
        call().square().mean().backward()
    else:
        with torch.no_grad():
            call()

once()
seconds = []
for _ in range(arguments.repeats):
    start = time.perf_counter()
    once()
    seconds.append(time.perf_counter() - start)
median = statistics.median(seconds)
print(json.dumps({
    "case": arguments.case, "precision": arguments.precision, "threads": arguments.threads,
    "openvino": arguments.openvino, "compiled": arguments.compile,
    "channels_last": arguments.channels_last, "seconds": round(median, 3),
    "tflops_per_second": round(TFLOP[arguments.case] / median, 3),
    "peak_mib": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024}))
