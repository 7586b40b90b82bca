"""Prints the class path of Apache Avro's Java library, which Maven fetches if it is missing."""
import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "schema"))
import kafka_jar

JACKSON = "com.fasterxml.jackson.core"
# Avro 1.12.2 refuses {"type": NAME}, which registries have accepted and stored.
JARS = [("org.apache.avro", "avro", "1.12.1"), (JACKSON, "jackson-core", "2.23.0"),
        (JACKSON, "jackson-databind", "2.23.0"), (JACKSON, "jackson-annotations", "2.23"),
        ("org.slf4j", "slf4j-api", kafka_jar.SLF4J)]


def class_path():
    return ":".join(str(kafka_jar.jar(*jar)) for jar in JARS)


if __name__ == "__main__":
    print(class_path())
