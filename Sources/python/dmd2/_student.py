"""What a run has made."""

import html
import numbers
import secrets
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np

from ._arrays import plain, save
from ._call import Call, Signature
from ._folder import read_json, recorded, stored_input
from ._form import Form, by_name
from ._graph import Graph
from ._messages import BAD_DATA, Error, listed, warn
from ._migrations import convert, loose_data
from ._programs import command
from ._sampler import load_weights, sampler
from ._types import Data, Module, PathName


class _UnstatedSeed(int):
    """Tells the default from a 0 that somebody has asked for."""


# The networks of published models, which read captions.
PUBLISHED = ("stableDiffusion", "transformer2d")
UNSTATED_SEED = _UnstatedSeed(0)
# The runs that have drawn with it in this process, and whether it was their teacher.
_drawn: set[tuple[Path, bool]] = set()


class Student:
    """A trained generator. `distil` returns one, and `Student(folder)` opens the folder of any run.

    As the result of a notebook's cell, it shows its verdict and its samples. Its attribute `run` is the folder that
    commands such as `dmd2 sample` take.
    """

    def __init__(self, folder: PathName) -> None:
        place = Path(folder).absolute()
        if not place.is_dir():
            raise Error(f"{folder} is not a folder; name that of a run")
        self.run = place / "run" if (place / "run").is_dir() else place
        convert(self.run)

    def __repr__(self) -> str:
        return f"dmd2.Student({str(self.run)!r})"

    def _repr_html_(self) -> str | None:
        if not self.report.exists():
            return None
        summary = self.report.read_text("utf-8").partition("<!-- end of summary -->")[0]
        # A frame keeps the report's style sheet out of the notebook.
        return (
            f'<iframe sandbox title="report" srcdoc="{html.escape(summary)}" '
            'style="width: 100%; height: 720px; border: 0; resize: vertical"></iframe>'
            f"<p>Scroll for the plots. The whole report is <code>{html.escape(str(self.report))}</code>.</p>"
        )

    @property
    def report(self) -> Path:
        """The path of the report, a single HTML file for your browser."""
        return self.run / "report.html"

    @property
    def evaluation(self) -> dict[str, Any]:
        """The figures of the report, such as `evaluation["verdict"]["student"]["auc"]`."""
        if (found := self._json("evaluation.json")) is None:
            raise Error(f"{self.run} has no evaluation yet; repeat the call that began the run, and let it end")
        return found

    def sample(
        self,
        count: int | None = None,
        conditions: Data = None,
        *,
        each: int | None = None,
        seed: int | None = UNSTATED_SEED,
        teacher: bool = False,
    ) -> Data:
        """Returns samples in the form of the data, with the same types, names, categories and masks.

        A tensor comes back as an array, and the columns or arrays of a file as a dictionary. Pictures are an array of
        `[count, height, width, channels]` in the units of their files. Grey ones lack the last axis.

        Args:
            count: The number of samples. With conditions, the default is one for each of their rows.
            conditions: A row for each sample, or one for all, by name or in the order that `distil` got. The default
                takes them from the data. The conditions of pictures are classes or captions.
            each: In place of `count`, so many samples for each row of the conditions: first all those of the first row.
            seed: The same seed gives the same samples, and so does the default. `None` draws new ones in each call.
            teacher: Draws with the teacher instead, for comparison.
        """
        if count is not None and not (isinstance(count, numbers.Integral) and 1 <= count <= 10_000_000):
            raise Error("count is a whole number from 1 to 10,000,000; give conditions as sample(conditions=...)")
        if each is not None and (count or conditions is None or not isinstance(each, numbers.Integral) or each < 1):
            raise Error("each is a whole number from 1; give it with conditions, and without count")
        if seed is not None and not (isinstance(seed, numbers.Integral) and 0 <= seed < 2**64):
            raise Error(f"the seed is a whole number from 0, or None for new examples in each call, not {seed!r}")
        form = self._form()
        with tempfile.TemporaryDirectory() as temporary:
            output, file = Path(temporary, "samples.npz"), Path(temporary, "conditions.npz")
            options = [f"--seed={secrets.randbits(63) if seed is None else seed}", *["--teacher"] * teacher]
            if conditions is not None and (transform := self._json("latents/transform.json")):
                sizes = {own["name"]: own["sizes"] for own in transform.get("fields", {}).get("conditions", [])}
                options.append(f"--conditions={save(form.condition_arrays(conditions, sizes), file)}")
            elif conditions is not None:
                named = by_name(conditions)
                given = plain(list(named.values()) if named else conditions, "conditions").ravel().tolist()
                options += self._picture_options(given)
                each = each or (None if count else 1)
            options += [f"--{name}={value}" for name, value in (("examples", count), ("each", each)) if value]
            try:
                command("sample", self.run, f"--output={output}", *options)
            except Error as failure:
                text = str(failure).replace(str(file), "the argument conditions")
                raise Error(text.replace(str(output), f"to {tempfile.gettempdir()}"), failure.code) from None
            with np.load(output) as arrays:
                samples = form.samples(dict(arrays))
        if seed is UNSTATED_SEED:
            if (self.run, teacher) in _drawn:
                warn("this call repeats the noise of an earlier one; give seed=None for new examples, or state a seed")
            _drawn.add((self.run, teacher))
        return samples

    def save(self, path: PathName, *, named: bool = False, allow_copies: bool = False) -> None:
        """Writes the student for other programs.

        Args:
            path: Its ending chooses the format. `.onnx` is a model that turns noise and conditions into samples, and
                `.safetensors` has the weights. `.c` is a C file without dependencies, if dmd2 has trained the teacher.
                Without an ending, the student of a diffusers folder becomes such a folder.
            named: Gives the ONNX model an input or output for each column or array, with its name and axes, instead
                of flat rows of numbers. The student of your own model always has that model's axes and conditions.
            allow_copies: Writes it although the evaluation has found that it copies training examples.
        """
        options = ["--named"] * named + ["--allow-copies"] * allow_copies
        command("checkpoint", "export", self.run, "--role=student", f"--output={path}", *options)

    def load_into(self, model: Module) -> Callable[..., Data]:
        """Replaces the weights of your PyTorch module by the student's, and returns a function that draws samples.

        The function takes standard normal noise for each of the student's calls, and then the conditions, as in
        `draw(torch.randn_like(x), labels)`. If the model denoises several arrays, noise and samples are dictionaries.

        Args:
            model: The teacher, or a new module of the same class.
        """
        from safetensors import safe_open

        if (kind := recorded(self.run, "network.type")) not in ("onnx", "unet2d"):
            raise Error("this student is not of a PyTorch module or a UNet2DModel; use sample or save")
        with tempfile.TemporaryDirectory() as temporary:
            self.save(path := Path(temporary, "student.safetensors"), allow_copies=True)
            with safe_open(path, "pt") as file:
                weights, metadata = {name: file.get_tensor(name) for name in file.keys()}, file.metadata()
        load_weights(model, weights, graph := Graph(self.run / "network.onnx") if kind == "onnx" else None)
        call = self._call(model, graph) if graph else Call(["class_labels"] * ("class_embedding.weight" in weights))
        return sampler(model, call, metadata, self._form().conditions)

    def _call(self, model: Module, graph: Graph) -> Call:
        """The teacher's own file tells it. The run's copy has no metadata, so without that file only names do."""
        stored = stored_input(self.run, "model")
        teacher = stored / "model.onnx" if stored else Path(recorded(self.run, "teacher.weights"))
        if teacher.exists() and (own := Graph(teacher)).conditions == graph.conditions:
            return own.call
        if not graph.is_adapted:
            return graph.call
        warn(f"{teacher} is gone, so the model's constant arguments get their defaults; restore it if you gave some")
        return Signature(model).call(graph.conditions, {})

    def _json(self, name: str) -> Data:
        return read_json(self.run / name)

    def _form(self) -> Form:
        if stored := stored_input(self.run, "data"):
            if (stored / "form.json").exists():
                return Form.read(stored / "form.json").as_learnt(self.run / "latents/transform.json")
            warn(f"{stored / 'form.json'} is gone, so samples lack the data's types; keep it beside the run")
        if (source := loose_data(self.run)) and source.suffix == ".csv":
            return Form("frame")
        table = (self._json("latents/source.json") or {}).get("form") or {}
        return Form("dictionary" if "values" in table.get("columns", []) else "array")

    def _picture_options(self, conditions: list[Data]) -> list[str]:
        """Classes are given by their names or their numbers."""
        if int(recorded(self.run, "network.textChannels") or 0) or recorded(self.run, "network.type") in PUBLISHED:
            return [f"--prompt={caption}" for caption in conditions]
        names = self._json("classes.json") or []
        labels = [names.index(str(given)) if str(given) in names else given for given in conditions]
        are_numbered = any(name.isdigit() for name in names)
        for given, label in zip(conditions, labels, strict=True):
            if not isinstance(label, int) or are_numbered and str(given) not in names:
                raise Error(f"{given!r} is not a class; the pictures have {listed(names or ['numbers'])}", BAD_DATA)
        return [f"--labels={','.join(map(str, labels))}"]
