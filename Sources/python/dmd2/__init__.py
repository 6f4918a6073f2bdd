"""Distils a diffusion model, or just data, into a generator of one network call.

    student = dmd2.distil(model, data, prediction="epsilon", schedule="ddpm", minutes=10)
    samples = student.sample(1000, seed=None)

This module hands data and models to the command `dmd2`, which trains, and gives its results the form of the data.
Failures raise `dmd2.Error`. Doubts, and whatever is left out, are reported with `warnings.warn`.
"""

from ._distil import distil
from ._export import export
from ._messages import Error
from ._programs import example
from ._programs import main as main
from ._student import Student

__all__ = ["distil", "Student", "example", "export", "Error"]

Error.__module__ = Student.__module__ = __name__
