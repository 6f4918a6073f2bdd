"""The tables of the README and the manual, in Markdown. A figure is the mean over the seeds."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from statistics import fmean
from typing import TypeAlias

from . import Failure
from .models import Model
from .results import Result
from .sets import CHOOSING, REPORTING, DataSet

Results: TypeAlias = Mapping[DataSet, Sequence[Result]]  # one for each seed
Row: TypeAlias = dict[str, str]

BEGIN, END = "<!-- begin of scripts/benchmark -->", "<!-- end of scripts/benchmark -->"
ROLES = {"student": "student", "teacher": "teacher", "real": "real data"}
GROUPS = {
    "These sets took no part in choosing dmd2's settings:": REPORTING,
    "The settings were tuned on these sets:": CHOOSING,
}


def summary(results: Results, command: str) -> str:
    machines = distinct(run.timing.machine for runs in results.values() for run in runs)
    paragraphs = [
        "How well can a classifier tell samples from unseen real examples? An AUC of 0.5 is chance, and 1 is always.\n"
        "Each figure is that of the strictest of several classifiers outside dmd2. A run's own report has others,\n"
        "and often more examples, so believe the higher, bold figure.\n"
        f"Measured by `{command}` on {machines}."
    ]
    for title, group in GROUPS.items():
        if rows := [verdict(data, runs) for data, runs in results.items() if data in group]:
            paragraphs += [title, table(rows)]
    return "\n\n".join(paragraphs)


def everything(results: Results, command: str) -> str:
    sections: dict[str, Callable[[DataSet, Sequence[Result]], list[Row]]] = {
        "These are the AUCs of all classifiers:": each_judge,
        "Where an AUC is near 1, the Fréchet distance in DINOv2's features still says how far apart the examples are:":
            distances,
        "*Novelty* is a sample's distance to the nearest training example, divided by that of an unseen example.\n"
        "A student that copies has much less than 1.": run_facts,
        "The data come from these sources:": credit,
    }
    paragraphs = [summary(results, command)]
    for title, rows_of in sections.items():
        if rows := [{"set": data.name} | row for data, runs in results.items() for row in rows_of(data, runs)]:
            paragraphs += [title, table(rows)]
    return "\n\n".join(paragraphs)


def models(results: Mapping[Model, Sequence[Result]], command: str) -> str:
    machines = distinct(run.timing.machine for runs in results.values() for run in runs)
    paragraphs = [
        "These teachers are other people's. Each has a measure of its own field, for which lower is better.\n"
        f"Measured by `{command} --sources SOURCES` on {machines}."
    ]
    for title, is_reporting in zip(GROUPS, [True, False], strict=True):
        if rows := [of_model(model, runs) for model, runs in results.items() if model.is_reporting == is_reporting]:
            paragraphs += [title.replace("sets", "teachers"), table(rows)]
    return "\n\n".join(paragraphs)


def of_model(model: Model, runs: Sequence[Result]) -> Row:
    ((measure, student),), (teacher,) = aucs(runs, "student").items(), aucs(runs, "teacher").values()
    return {
        "model": model.name,
        "measure": measure,
        "student's calls": str(model.calls),
        "student": f"{student:#.3g}",
        "teacher": f"{teacher:#.3g}",
        "student's AUC in the report": mean((run.report_auc for run in runs), ".2f"),
        "teacher's": mean((run.report_teacher_auc for run in runs), ".2f"),
        "times as fast at equal quality": mean((run.speed_gain for run in runs), ".1f"),
    }


def aucs(runs: Sequence[Result], role: str) -> dict[str, float]:
    return {judge: fmean(run.scores[role].aucs[judge] for run in runs) for judge in runs[0].scores[role].aucs}


def verdict(data: DataSet, runs: Sequence[Result]) -> Row:
    student = aucs(runs, "student")
    reports = {"student": [run.report_auc for run in runs], "teacher": [run.report_teacher_auc for run in runs]}
    row = {"set": data.name, "kind": data.kind, "strictest classifier": max(student, key=lambda judge: student[judge])}
    for role, reported in reports.items():
        figures = {role: f"{max(aucs(runs, role).values()):.2f}", f"{role}, by the report": mean(reported, ".2f")}
        highest = max(figures.values()) if all(figures.values()) else None
        row |= {title: f"**{auc}**" if auc == highest else auc for title, auc in figures.items()}
    return row | {
        ROLES["real"]: f"{max(aucs(runs, 'real').values()):.2f}",
        "times as fast at equal quality": mean((run.speed_gain for run in runs), ".1f"),
    }


def each_judge(_: DataSet, runs: Sequence[Result]) -> list[Row]:
    rows = []
    for judge in aucs(runs, "student"):
        row = {"classifier": judge} | {title: f"{aucs(runs, role)[judge]:.3f}" for role, title in ROLES.items()}
        if len(runs) > 1:
            each = [run.scores["student"].aucs[judge] for run in runs]
            row |= {"best student": f"{min(each):.3f}", "worst student": f"{max(each):.3f}"}
        rows.append(row)
    return rows


def distances(_: DataSet, runs: Sequence[Result]) -> list[Row]:
    row = {title: mean((run.scores[role].dinov2_distance for run in runs), ".0f") for role, title in ROLES.items()}
    return [row] if row["student"] else []


def run_facts(_: DataSet, runs: Sequence[Result]) -> list[Row]:
    return [
        {
            "training examples": f"{runs[0].training_count:,}",
            "unseen examples": f"{runs[0].unseen_count:,}",
            "seconds": mean((run.timing.seconds for run in runs), ".0f"),
            "student's novelty": mean((run.scores["student"].novelty for run in runs), ".2f"),
            "classifier of the run's own report": distinct(run.report_judge for run in runs),
            "machine": distinct(run.timing.machine for run in runs),
            "commit": distinct(run.timing.commit for run in runs),
        }
    ]


def credit(data: DataSet, _: Sequence[Result]) -> list[Row]:
    return [{"content": data.content, "by": data.credit, "licence": data.licence, "from": str(data.source)}]


def distinct(texts: Iterable[str | None]) -> str:
    return " and ".join(sorted(set(filter(None, texts))))


def mean(figures: Iterable[float | None], form: str) -> str:
    known = [figure for figure in figures if figure is not None]
    return format(fmean(known), form) if known else ""


def table(rows: Sequence[Row]) -> str:
    """It has the columns that are not empty."""
    titles = [title for title in rows[0] if any(row[title] for row in rows)]
    lines = ["| " + " | ".join(cells) + " |" for cells in [titles, *([row[title] for title in titles] for row in rows)]]
    return "\n".join([lines[0], "|---" * len(titles) + "|", *lines[1:]])


def inserted(text: str, page: str, name: str) -> str:
    """The page with the text between its markers."""
    before, _, rest = page.partition(BEGIN)
    _, end, after = rest.partition(END)
    if not end:
        raise Failure(f"{name} has no place for the tables; add the lines {BEGIN} and {END}")
    return f"{before}{BEGIN}\n\n{text}\n\n{END}{after}"
