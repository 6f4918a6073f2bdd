"""What a model's training was like, as the keys `network.prediction`, `noiseSchedule` and `sigmaData` take it."""

from collections.abc import Mapping

import numpy as np

from ._arrays import as_array
from ._messages import Error
from ._types import Data

# What other programs call the predictions.
SYNONYMS = {"pred_noise": "epsilon", "v_prediction": "v", "pred_v": "v", "sample": "x0", "pred_x0": "x0"}
SYNONYMS["flow_prediction"] = "flow"
WRAP = "wrap the model so that it returns the clean example of x + sigma * noise, with prediction='denoiser'"


def training_keys(schedule: Data, prediction: str | None) -> dict[str, Data]:
    """`schedule` is a text, the betas, or a scheduler of diffusers or another object that has them."""
    kind, config = type(schedule).__name__, getattr(schedule, "config", None)
    config = config if isinstance(config, Mapping) else {}
    recorded, sigma_data = config.get("prediction_type"), None
    stated, usual = (SYNONYMS.get(name or "", name) for name in (prediction, recorded))

    def refuse(key: str, cure: str) -> None:
        raise Error(f"dmd2 cannot use this {kind}, which has {key}={config.get(key)!r}; {cure}")

    if schedule is None or isinstance(schedule, str):
        text = schedule
    elif kind.startswith("FlowMatch") or config.get("use_flow_sigmas"):
        for key in filter(config.get, ("invert_sigmas", "use_dynamic_shifting", "stages")):
            refuse(key, "describe the flow in a text, such as schedule='flow shift=3', with time= if that differs")
        if recorded and (stated or usual) in ("epsilon", "v"):
            refuse("prediction_type", f"a flow needs 'flow_prediction' or 'sample'; otherwise {WRAP}")
        if (time := {1000: "index", 1: "fraction"}.get(config.get("num_train_timesteps", 1000))) is None:
            refuse("num_train_timesteps", "wrap the model so that it takes t, with schedule='flow time=fraction'")
        text, usual = f"flow shift={config.get('flow_shift', config.get('shift', 1))} time={time}", usual or "flow"
    elif "sigma_max" in config and not hasattr(schedule, "betas"):
        text = f"karras sigmaMin={config['sigma_min']} sigmaMax={config['sigma_max']} rho={config.get('rho', 7)}"
        if kind.startswith("ScoreSdeVe"):
            text, usual = f"{text} time=sigma", "score"
        elif stated != "denoiser":
            if not kind.startswith("EDM"):
                raise Error(f"a {kind} gives the model a time that dmd2 lacks; {WRAP}")
            if usual == "v" or stated not in (None, "edm", "epsilon"):
                refuse("prediction_type", f"only 'epsilon' goes with prediction='edm'; otherwise {WRAP}")
            stated, sigma_data = "edm", config.get("sigma_data")
        recorded = None
    else:
        if config.get("timestep_type") == "continuous" and usual == "v" and stated != "denoiser":
            refuse("timestep_type", WRAP)
        text = "betas " + " ".join(map(str, _betas(schedule, is_of_diffusers="trained_betas" in config)))
    # Many make a scheduler only for its betas, so its default says nothing against what they state.
    is_set = recorded and "prediction_type" not in config.get("_use_default_values", ())
    if is_set and stated not in (None, usual, "denoiser"):
        raise Error(f"prediction is {prediction!r}, but the {kind} has prediction_type={recorded!r}; correct one")
    return {"network.prediction": stated or usual, "network.noiseSchedule": text, "network.sigmaData": sigma_data}


def _betas(schedule: Data, is_of_diffusers: bool) -> Data:
    """Noise is added with `alphas_cumprod`, which some schedulers change after they have computed it from `betas`."""
    betas = as_array(getattr(schedule, "betas", schedule), "schedule").ravel()
    kept = as_array(getattr(schedule, "alphas_cumprod", ()), "schedule").ravel().astype(float)
    if betas.dtype.kind != "f" or betas.size < 2 or is_of_diffusers and kept.size != betas.size:
        cure = f"give these or a text such as 'cosine steps=200', or {WRAP}"
        raise Error(f"the schedule is a {type(schedule).__name__} without betas of the usual kind; {cure}")
    if kept.size != betas.size or np.allclose(kept, np.cumprod(1 - betas.astype(float)), rtol=1e-3, atol=1e-6):
        return betas
    return 1 - kept / np.append(1, kept[:-1])
