"""What the judges read of tables and of arrays [examples, channels, axes...]. Training examples set the scales."""

import itertools
from collections.abc import Callable
from typing import TypeAlias

import numpy as np
import pandas
import torch
from sklearn.decomposition import PCA

from .examples import Examples

Features: TypeAlias = Callable[[Examples], np.ndarray]

OCTAVES = 0.8 / 2.0 ** np.arange(7)  # cycles for each cell
DINOV2_SIDE, DINOV2_EXAMPLES = 70, 1000  # 5 x 5 patches; this takes most of the judges' time


def rows(examples: np.ndarray) -> np.ndarray:
    return examples.reshape(len(examples), -1)


def on_levels(samples: np.ndarray, levels: np.ndarray) -> np.ndarray:
    """Moves each number to the nearest of the sorted levels, so that no judge wins by the precision of a file."""
    return levels[np.searchsorted((levels[1:].astype("f8") + levels[:-1]) / 2, samples)]


def on_channel_levels(samples: np.ndarray, real: np.ndarray) -> np.ndarray:
    """Each channel on the levels that it has in the real examples."""
    channels = zip(samples.swapaxes(0, 1), real.swapaxes(0, 1), strict=True)
    return np.stack([on_levels(drawn, np.unique(known)) for drawn, known in channels], 1)


def columns(training: Examples) -> Features:
    """A table's numbers, standardised, and its classes one-hot. The rows of an array stay as they are."""
    if isinstance(training, np.ndarray):
        return np.asarray
    known = pandas.get_dummies(training, dtype=float)
    scale = known.std().where(known.columns.isin(training.columns), 1).replace(0, 1)

    def features(table: pandas.DataFrame) -> np.ndarray:
        numbers = pandas.get_dummies(table[training.columns], dtype=float).reindex(columns=known.columns, fill_value=0)
        return ((numbers - known.mean()) / scale).to_numpy()

    return features


def statistics(training: np.ndarray) -> Features:
    """Principal components, the texture of each channel, and the correlations of the channels."""
    components = PCA(min(24, training[0].size), random_state=0).fit(rows(training[:2000]))

    def features(examples: np.ndarray) -> np.ndarray:
        channels = examples.astype("f8").swapaxes(0, 1)
        correlations = [(a * b).mean(1) for a, b in itertools.combinations(map(standardised, channels), 2)]
        return np.column_stack([components.transform(rows(examples)), *map(texture, channels), *correlations])

    return features


def standardised(channel: np.ndarray) -> np.ndarray:
    values = rows(channel)
    return (values - values.mean(1, keepdims=True)) / (values.std(1, keepdims=True) + 1e-9)


def texture(channel: np.ndarray) -> np.ndarray:
    """Moments and quantiles, the share of the power in each octave, and the steps between neighbours."""
    values, unit, axes = rows(channel), standardised(channel), range(1, channel.ndim)
    numbers = [values.mean(1), values.std(1), (unit**3).mean(1), (unit**4).mean(1)]
    numbers.extend(np.percentile(values, [0, 10, 50, 90, 100], axis=1))
    power = rows(abs(np.fft.fftn(unit.reshape(channel.shape), axes=axes)) ** 2)
    frequencies = np.linalg.norm(list(itertools.product(*map(np.fft.fftfreq, channel.shape[1:]))), axis=1)
    octaves = np.digitize(frequencies, OCTAVES)
    numbers += [np.log(power[:, octaves == octave].mean(1) + 1e-9) for octave in np.unique(octaves[1:])]
    for axis, order in itertools.product(axes, (1, 2)):
        steps = rows(abs(np.diff(channel, order, axis)))
        mean = steps.mean(1) + 1e-9
        numbers += [mean, mean / (values.std(1) + 1e-9), steps.max(1), np.median(steps, 1) / mean]
    return np.column_stack(numbers)


def dinov2(training: np.ndarray) -> Features:
    """The class token of facebook/dinov2-small, for the first DINOV2_EXAMPLES.

    Numbers enter as their ranks, so that any unit has contrast. Three channels are colours, and others grey pictures.
    """
    from transformers import AutoModel  # takes seconds

    model = AutoModel.from_pretrained("facebook/dinov2-small").eval()
    quantiles = np.unique(np.percentile(training[:1000], np.linspace(0, 100, 65), method="nearest"))
    brightness = np.sqrt(3) * np.linspace(-1, 1, len(quantiles))  # of variance 1

    def tokens(pictures: torch.Tensor) -> torch.Tensor:
        return model(torch.nn.functional.interpolate(pictures, DINOV2_SIDE, mode="bicubic")).pooler_output

    @torch.no_grad()
    def features(examples: np.ndarray) -> np.ndarray:
        ranks = torch.from_numpy(np.interp(examples[:DINOV2_EXAMPLES], quantiles, brightness)).float()
        pictures = ranks if ranks.shape[1] == 3 else ranks.flatten(0, 1)[:, None].repeat(1, 3, 1, 1)
        return torch.cat([tokens(batch) for batch in pictures.split(50)]).reshape(len(ranks), -1).numpy()

    return features
