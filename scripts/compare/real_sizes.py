"""The sizes of published models. All else in their descriptions is as in the tests' small pipelines."""

import json
import shutil
from collections.abc import Mapping
from pathlib import Path

FIXTURES = Path(__file__).resolve().parents[2] / "Tests/ModelsTests/Fixtures"
SMALL = {
    "sd35": "transformers/tiny-sd3", "pixart": "transformers/tiny-pixart", "sd15": "tiny-sd15", "sdxl": "tiny-sdxl",
}
VAE = dict(block_out_channels=[128, 256, 512, 512], norm_num_groups=32, layers_per_block=2)
CLIP_L = dict(hidden_size=768, intermediate_size=3072, num_hidden_layers=12, num_attention_heads=12, projection_dim=768)
CLIP_G = dict(
    hidden_size=1280, intermediate_size=5120, num_hidden_layers=32, num_attention_heads=20, projection_dim=1280)
PARTS: dict[str, dict[str, Mapping[str, object]]] = {
    "sd35": {
        "transformer": dict(
            num_layers=24, num_attention_heads=24, attention_head_dim=64, caption_projection_dim=1536,
            joint_attention_dim=4096, pooled_projection_dim=2048, dual_attention_layers=list(range(13)),
            pos_embed_max_size=384, sample_size=64),
        "text_encoder": CLIP_L, "text_encoder_2": CLIP_G,
        "text_encoder_3": dict(d_model=4096, d_ff=10240, d_kv=64, num_heads=64, num_layers=24, vocab_size=32128),
        "vae": VAE},
    "pixart": {
        "transformer": dict(
            num_layers=28, num_attention_heads=16, attention_head_dim=72, caption_channels=4096,
            cross_attention_dim=1152, sample_size=64, interpolation_scale=1),
        "vae": VAE},
    "sd15": {
        "unet": dict(
            block_out_channels=[320, 640, 1280, 1280], attention_head_dim=8, cross_attention_dim=768,
            norm_num_groups=32, sample_size=64),
        "text_encoder": CLIP_L, "vae": VAE},
    "sdxl": {
        "unet": dict(
            block_out_channels=[320, 640, 1280], attention_head_dim=[5, 10, 20], cross_attention_dim=2048,
            norm_num_groups=32, transformer_layers_per_block=[1, 2, 10], addition_time_embed_dim=256,
            projection_class_embeddings_input_dim=2816, sample_size=128),
        "text_encoder": CLIP_L, "text_encoder_2": CLIP_G, "vae": VAE},
}


def configuration(name: str, part: str) -> dict[str, object]:
    return {**json.loads((FIXTURES / SMALL[name] / part / "config.json").read_text()), **PARTS[name][part]}


def describe(name: str, folder: Path) -> None:
    """Writes a model's folder without weights."""
    shutil.copytree(FIXTURES / SMALL[name], folder, ignore=shutil.ignore_patterns("expected.*", "*.safetensors"))
    for part in PARTS[name]:
        (folder / part / "config.json").write_text(json.dumps(configuration(name, part), indent=2))
