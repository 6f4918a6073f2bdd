"""What the judges read of showers [layers, angles, rings], whose cells are in MeV."""

import numpy as np
from scipy import ndimage

SPECTRUM_EDGES_MEV = np.geomspace(0.01, 1000, 16)
CLUSTER_EDGES = [1, 2, 3, 5, 9, 33]


def clusters(shower: np.ndarray) -> np.ndarray:
    """Its energy, connected clusters, tracks, spectrum of cells, and harmonics of each ring. These are in no loss."""
    hit = shower > 0
    sizes = np.bincount(ndimage.label(hit)[0].ravel())[1:]
    tracks = [
        hit[1:, :, 1:] & hit[:-1, :, :-1],
        hit[1:, :, :-1] & hit[:-1, :, 1:],
        hit[1:] & np.roll(hit, 1, 1)[:-1],
        hit[2:] & hit[1:-1] & hit[:-2],
    ]
    counts = [np.histogram(sizes, CLUSTER_EDGES)[0], np.histogram(shower[hit], SPECTRUM_EDGES_MEV)[0]]
    counts += [track.sum((0, 1)) for track in tracks]
    waves = np.abs(np.fft.rfft(shower.sum(0), axis=0))
    harmonics = waves[1:5] / (waves[0] + 1e-9)
    return np.hstack([shower.sum(), np.concatenate(counts) / max(1, hit.sum()), harmonics.ravel()])


def layers(shower: np.ndarray, incident_mev: float) -> np.ndarray:
    """Energy, hits, centres and widths of each layer: the CaloChallenge's high-level features, and radial ones."""
    _, angles, rings = shower.shape
    places = np.outer(np.exp(2j * np.pi * np.arange(angles) / angles), np.arange(rings) + 0.5).ravel()
    coordinates = np.column_stack([places.real, places.imag, abs(places)])
    cells = shower.reshape(len(shower), -1)
    energies = cells.sum(1) + 1e-8
    centres, squares = (cells @ coordinates**power / energies[:, None] for power in (1, 2))
    widths = np.sqrt(np.maximum(squares - centres**2, 1e-4))
    whole = [np.log(incident_mev), energies.sum() / incident_mev]
    return np.hstack([whole, np.log(energies), (cells > 0).mean(1), centres.ravel(), widths.ravel()])


def neighbours(shower: np.ndarray, incident_mev: float) -> np.ndarray:
    """The brightest cells, and in each ring the autocorrelation of hits and amplitudes in depth, angle and radius."""
    amplitudes = np.sqrt(shower / (shower.sum() + 1e-9))
    numbers = [np.log(incident_mev), np.sort(amplitudes, axis=None)[-8:]]
    for field in np.sign(amplitudes), amplitudes:
        scaled = field / (np.square(field).sum((0, 1)) + 1e-6)
        products = [scaled[lag:] * field[:-lag] for lag in (1, 2, 4)]
        products += [scaled * np.roll(field, lag, 1) for lag in (1, 2, shower.shape[1] // 2)]
        products.append(scaled[..., 1:] * field[..., :-1])
        numbers += [product.sum((0, 1)) for product in products]
    return np.hstack(numbers)
