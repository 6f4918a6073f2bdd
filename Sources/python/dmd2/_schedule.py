"""Noise schedules of other programs, as the key `network.noiseSchedule` takes them."""

from collections.abc import Mapping

from ._arrays import as_array
from ._messages import Error
from ._types import Data


def schedule_text(schedule: Data) -> str | None:
    """`schedule` is such a text already, the betas, or a scheduler of diffusers or another object that has them."""
    if schedule is None or isinstance(schedule, str):
        return schedule
    kind, config = type(schedule).__name__, getattr(schedule, "config", None)
    config = config if isinstance(config, Mapping) else {}
    if kind.startswith("FlowMatch") or config.get("use_flow_sigmas"):
        time = {1000: "index", 1: "fraction"}.get(config.get("num_train_timesteps", 1000))
        if time is None or config.get("invert_sigmas"):
            raise Error(f"this {kind} has unusual times; describe it in a text, such as schedule='flow time=fraction'")
        return f"flow shift={config.get('flow_shift', config.get('shift', 1))} time={time}"
    if kind.startswith("EDM") and config.keys() >= {"sigma_min", "sigma_max", "rho"}:
        return f"karras sigmaMin={config['sigma_min']} sigmaMax={config['sigma_max']} rho={config['rho']}"
    betas = as_array(getattr(schedule, "betas", schedule), "schedule")
    if betas.dtype.kind != "f" or betas.size < 2:
        raise Error(f"the schedule is a {kind} without betas; give these, or a text such as 'cosine steps=200'")
    return "betas " + " ".join(map(str, betas.ravel()))
