"""Reads the tests of a build from ctest, and writes tests for it."""
import dataclasses
import json
import re
import shlex
import subprocess


@dataclasses.dataclass
class Test:
    name: str
    command: list
    labels: list
    properties: dict
    build: str = "gcc"  # the folder whose programs it runs
    twin: str = ""  # the test that it repeats, if any


def tests_of(folder):
    """A test whose program is not built yet has no command."""
    if not (folder / "CTestTestfile.cmake").exists():
        return
    listing = subprocess.run(["ctest", "--show-only=json-v1"], cwd=folder, check=True,
                             capture_output=True, text=True)
    for test in json.loads(listing.stdout)["tests"]:
        properties = {each["name"]: each["value"] for each in test.get("properties", [])}
        yield Test(test["name"], test.get("command", []), properties.pop("LABELS", []), properties)


def commands_of(folder):
    """By name, as CMake wrote them. ctest tells a command only after its program was built."""
    text = "".join(path.read_text() for path in folder.glob("tests/**/CTestTestfile.cmake"))
    return {name: shlex.split(words)
            for name, words in re.findall(r'(?m)^add_test\((?:\[=\[|")?(\w+)\S* (.*)\)$', text)}


def names_of(folder, arguments):
    """The tests that ctest would run with these arguments."""
    listing = subprocess.run(["ctest", "-N", *arguments], cwd=folder, check=False,
                             capture_output=True, text=True)
    return set(re.findall(r"(?m)^ *Test +#\d+: (\S+)", listing.stdout))


def quoted(value):
    return "[==[" + (";".join(value) if isinstance(value, list) else str(value)) + "]==]"


def setting(name, properties):
    """A line for ctest. It adds LABELS to those that the test has."""
    pairs = " ".join(f"{key} {quoted(value)}" for key, value in properties.items())
    return f"set_tests_properties({name} PROPERTIES {pairs})\n"


def adding(test):
    return (f"add_test({test.name} {' '.join(map(quoted, test.command))})\n" +
            setting(test.name, {**test.properties, "LABELS": test.labels}))
