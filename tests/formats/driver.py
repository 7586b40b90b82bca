"""proto/formats for tests in Python, through driver.c."""
import base64
import json
import subprocess

FORMS = ("printed", "normalized", "serialized", "meaning")


class Refused(Exception):
    """Its text is the reason."""


def word(value):
    if value is None:
        return b"-"
    if not isinstance(value, (str, bytes)):
        value = json.dumps(value)
    return base64.b64encode(value.encode() if isinstance(value, str) else value)


class Driver(subprocess.Popen):
    def __init__(self, *command):
        super().__init__(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def ask(self, command, *arguments):
        self.stdin.write(b",".join([command.encode(), *map(word, arguments)]) + b"\n")
        self.stdin.flush()
        line = self.stdout.readline()
        assert line, f"status {self.wait()} at {command} {str(arguments)[:2000]}"
        answer = base64.b64decode(line[3:])
        if line.startswith(b"no"):
            raise Refused(answer.decode(errors="replace"))
        return answer

    def parse(self, kind, text, imports=(), is_stored=False):
        """A text that is no string is written as JSON. `imports` has texts by their names."""
        pairs = [part for pair in dict(imports).items() for part in pair]
        return Schema(self, self.ask("stored" if is_stored else "parse", kind, text, *pairs))


class Schema:
    def __init__(self, driver, number):
        self.driver, self.number = driver, number

    def ask(self, command, *arguments):
        return self.driver.ask(command, self.number, *arguments)

    def print(self, form="printed"):
        return self.ask("print", FORMS.index(form)).decode()

    def obstacles(self, writer, lenient=False):
        """Why this schema cannot read the writer's records, as lines."""
        try:
            self.ask("lenient" if lenient else "reads", writer.number)
        except Refused as why:
            return str(why).splitlines()
        return []

    def reads(self, writer):
        return not self.obstacles(writer)

    def decode(self, body, indexes=None):
        """Returns JSON text."""
        return self.ask("decode", indexes, body).decode()

    def check(self, body, indexes=None):
        self.ask("check", indexes, body)

    def encode(self, text, message=None):
        return self.ask("encode", message, "null" if text is None else text)

    def record_name(self, body=b"", indexes=None):
        return self.ask("name", indexes, body).decode() or None
