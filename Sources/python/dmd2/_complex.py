"""Lets PyTorch export the Fourier layers of neural operators. Its exporter lacks these operations on complex tensors.

Unlike the other modules, this one imports PyTorch at once.
"""

import torch
from torch import view_as_complex, view_as_real

from ._types import Data


def _is_complex(value: Data) -> bool:
    return torch.is_tensor(value) and value.is_complex()


def _pairs(value: Data) -> Data:
    return view_as_real(value) if value.is_complex() else torch.stack([value, torch.zeros_like(value)], -1)


class AsRealPairs(torch.overrides.TorchFunctionMode):
    """Within it, they work on real and imaginary parts."""

    def __torch_function__(self, function: Data, types: Data, given: Data = (), named: Data = None) -> Data:
        name, named = getattr(function, "__name__", ""), named or {}
        if name == "zeros" and getattr(named.get("dtype"), "is_complex", False):
            return view_as_complex(_pairs(function(*given, **named | {"dtype": torch.float32})))
        if name == "einsum" and len(given) == 3 and any(map(_is_complex, given)):
            first, second = (_pairs(factor).unbind(-1) for factor in given[1:])
            ac, ad, bc, bd = (function(given[0], x, y) for x in first for y in second)
            return view_as_complex(torch.stack([ac - bd, ad + bc], -1))
        if name in ("__getitem__", "__setitem__") and _is_complex(given[0]):
            index = (*(given[1] if isinstance(given[1], tuple) else [given[1]]), slice(None))
            if name == "__getitem__":
                return view_as_complex(view_as_real(given[0])[index].contiguous())
            if torch.is_tensor(given[2]):
                return function(view_as_real(given[0]), index, _pairs(given[2]))
        return function(*given, **named)
