"""Sheets of examples, because the eye finds what a judge cannot name. The first group sets the scales of all."""

from collections.abc import Mapping
from pathlib import Path

import numpy as np
from matplotlib.figure import Figure, SubFigure

from .examples import Examples
from .sets import Kind


def draw(kind: Kind, groups: Mapping[str, Examples], path: Path) -> None:
    figure = Figure(figsize=(14, 3 * len(groups)), layout="constrained")
    plot = {"table": pairs, "series": curves, "maps": maps, "pictures": pictures, "showers": showers}[kind]
    real = next(iter(groups.values()))
    for row, (name, examples) in zip(figure.subfigures(len(groups), squeeze=False).flat, groups.items(), strict=True):
        row.suptitle(name)
        plot(row, examples, real)
    figure.savefig(path)


def pairs(row: SubFigure, table: Examples, real: Examples) -> None:
    """The five pairs of columns that depend most on each other."""
    strengths = real.corr("spearman", numeric_only=True).abs().stack().sort_values(ascending=False)
    limits = real.quantile([0.002, 0.998], numeric_only=True)
    for axes, (x, y) in zip(row.subplots(1, 5), [(x, y) for x, y in strengths.index if x < y], strict=False):
        axes.scatter(table[x], table[y], s=2, linewidths=0)
        axes.set(xlabel=x, ylabel=y, xlim=tuple(limits[x]), ylim=tuple(limits[y]))


def curves(row: SubFigure, series: Examples, real: Examples) -> None:
    mean, deviation = real.mean((0, 2)), real.std((0, 2))
    limits = np.percentile((real.swapaxes(1, 2) - mean) / deviation, [0.1, 99.9])
    for axes, example in zip(row.subplots(3, 8).flat, series, strict=False):
        axes.plot((example.T - mean) / deviation, linewidth=0.7)
        axes.set(xticks=[], yticks=[], ylim=limits)


def maps(row: SubFigure, examples: Examples, real: Examples) -> None:
    """The first channel about its mean, which would hide the structure."""
    shown, known = (x[:, 0] - x[:, 0].mean((1, 2), keepdims=True) for x in (examples, real))
    limit = np.percentile(abs(known), 98)
    mosaic(row, (1 + shown / limit) / 2, "RdBu_r")


def pictures(row: SubFigure, examples: Examples, real: Examples) -> None:
    black, white = np.percentile(real, [0.1, 99.9])
    mosaic(row, (np.moveaxis(examples, 1, -1) - black) / (white - black), "gray")


def showers(row: SubFigure, records: Examples, real: Examples) -> None:
    """The logarithm of the energy by angle and layer."""
    shown, known = (np.log1p(x["showers"].reshape(-1, 45, 16, 9).sum(3)).swapaxes(1, 2) for x in (records, real))
    mosaic(row, shown / known.max(), "inferno", columns=6)


def mosaic(row: SubFigure, images: np.ndarray, colours: str, columns: int = 15) -> None:
    """The images have numbers from 0 to 1."""
    for axes, image in zip(row.subplots(3, columns).flat, images, strict=False):
        axes.imshow(image.clip(0, 1), cmap=colours, vmin=0, vmax=1, interpolation="nearest")
        axes.set_axis_off()
