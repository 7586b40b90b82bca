"""Apache Kafka's recorded answers: one line for each step of a case and range of versions.

    0-2,5 3 {"error_code":0,…}      versions, step, answer

`run --record` writes the files. A diff after recording shows how two Kafka releases differ.
"""
import json
import pathlib

FOLDER = pathlib.Path(__file__).resolve().parent / "recorded"


def plain(answer):
    """Converts an answer to its recorded form: tuples become lists, bytes and ids become text."""
    return json.loads(json.dumps(answer, default=lambda value: (
        value.hex() if isinstance(value, bytes) else str(value))))


def spans(numbers):
    """[0, 1, 2, 5] -> 0-2,5"""
    out = []
    for number in sorted(numbers):
        if out and out[-1][1] == number - 1:
            out[-1][1] = number
        else:
            out.append([number, number])
    return ",".join(str(a) if a == b else f"{a}-{b}" for a, b in out)


def covers(text, number):
    pairs = [span.split("-") for span in text.split(",")]
    return any(int(pair[0]) <= number <= int(pair[-1]) for pair in pairs)


def load(name, version):
    """Returns the answers of all steps in this version, or None if it was not recorded."""
    path = FOLDER / f"{name}.txt"
    lines = path.read_text().splitlines() if path.exists() else []
    found = [json.loads(answer) for versions, _, answer in (line.split(" ", 2) for line in lines)
             if covers(versions, version)]
    return found or None


def save(name, answers):
    """answers: version -> its steps."""
    steps = {}
    for version, sequence in answers.items():
        for step, answer in enumerate(sequence):
            text = json.dumps(answer, separators=(",", ":"), ensure_ascii=True)
            steps.setdefault(step, {}).setdefault(text, []).append(version)
    FOLDER.mkdir(exist_ok=True)
    (FOLDER / f"{name}.txt").write_text("".join(
        f"{spans(versions)} {step} {text}\n"
        for step, texts in sorted(steps.items()) for text, versions in texts.items()))
