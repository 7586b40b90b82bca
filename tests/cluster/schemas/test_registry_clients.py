"""Unchanged clients of a schema registry, in Python, JavaScript and Go, while a node is killed.

A job has a new schema that refers to another. The step `write` registers both and serializes a
record. The step `read` takes such bytes, from any of the clients.
"""
import base64
import contextlib
import itertools
import json
import os
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka.schema_registry import (Schema, SchemaReference, SchemaRegistryClient,
                                             SchemaRegistryError)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

import programs
from millrace_cluster import until
from registries import Registry, with_registry

programs.need("node", "npm")

RECORD = {"to": {"city": "Oslo"}}


def text_of(data):
    return base64.b64encode(data).decode()


def avro_job(topic):
    def record(name, field, kind):
        return json.dumps({"type": "record", "name": name, "namespace": topic,
                           "fields": [{"name": field, "type": kind}]})
    name = f"{topic}.Address"
    return {"type": "AVRO", "name": name, "part": record("Address", "city", "string"),
            "whole": record("Order", "to", name), "body": text_of(b"\x08Oslo")}


def json_job(topic):
    def record(**properties):
        return json.dumps({"title": topic, "type": "object", "properties": properties})
    name = f"{topic}.json"
    return {"type": "JSON", "name": name, "part": record(city={"type": "string"}),
            "whole": record(to={"$ref": name}), "body": text_of(b'{"to":{"city":"Oslo"}}')}


def protobuf_job(topic):
    def file(message, imports, **field):
        fields = [{"number": 1, "label": "LABEL_OPTIONAL", **field}]
        return {"name": f"{topic}/{message}.proto", "syntax": "proto3", "package": topic,
                "dependency": imports, "message_type": [{"name": message, "field": fields}]}
    name, head = f"{topic}/Address.proto", f'syntax = "proto3"; package {topic};'
    files = descriptor_pb2.FileDescriptorSet(file=[
        file("Address", [], name="city", type="TYPE_STRING"),
        file("Order", [name], name="to", type="TYPE_MESSAGE", type_name=f".{topic}.Address")])
    return {"type": "PROTOBUF", "name": name,
            "part": f"{head} message Address {{ string city = 1; }}",
            "whole": f'{head} import "{name}"; message Order {{ Address to = 1; }}',
            "descriptors": text_of(files.SerializeToString()), "body": text_of(b"\n\x06\n\x04Oslo")}


def order_class(job):
    files = descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(job["descriptors"]))
    return message_factory.GetMessages(files.file)[job["topic"] + ".Order"]


class Python:
    def __init__(self, urls):
        self.client = SchemaRegistryClient({"url": urls, "retries.wait.ms": 5})

    def write(self, job, context):
        kind, name = job["type"], job["name"]
        if kind == "PROTOBUF":
            order = order_class(job)
            return ProtobufSerializer(order, self.client)(order(**RECORD), context)
        self.client.register_schema(name, Schema(job["part"], kind))
        whole = Schema(job["whole"], kind, [SchemaReference(name, name, 1)])
        if kind == "AVRO":
            return AvroSerializer(self.client, whole)(RECORD, context)
        compact = json.JSONEncoder(separators=(",", ":")).encode
        return JSONSerializer(whole, self.client, json_encode=compact)(RECORD, context)

    def read(self, job, context):
        value = base64.b64decode(job["value"])
        if job["type"] == "PROTOBUF":
            reader = ProtobufDeserializer(order_class(job), schema_registry_client=self.client)
            found = json_format.MessageToDict(reader(value, context))
        elif job["type"] == "AVRO":
            found = AvroDeserializer(self.client)(value, context)
        else:
            found = JSONDeserializer(None, schema_registry_client=self.client)(value, context)
        assert found == RECORD
        return value

    def ask(self, job):
        self.client.clear_caches()
        try:
            step = getattr(self, job["step"])
            return {"value": text_of(step(job, SerializationContext(job["topic"], "value")))}
        except SchemaRegistryError as error:
            return {"error": str(error), "retriable": error.http_status_code >= 500}


class Program(subprocess.Popen):
    def __init__(self, *command, **variables):
        super().__init__(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                         env={**os.environ, **variables})

    def ask(self, job):
        print(json.dumps(job), file=self.stdin, flush=True)
        return json.loads(self.stdout.readline())


def do(client, step, job):
    """An election may outlast a client's own retries. Any other error fails the test."""
    def attempt():
        answer = client.ask({**job, "step": step})
        assert "value" in answer or answer["retriable"], f"{step} {job['topic']}: {answer['error']}"
        return answer.get("value")
    return until(attempt, 90, f"the answer to {step} {job['topic']}")


def keep_writing(name, client, written, stop):
    for number, make in enumerate(itertools.cycle((avro_job, json_job, protobuf_job))):
        job = {"topic": f"{name}{number}", "record": RECORD, **make(f"{name}{number}")}
        job["value"] = do(client, "write", job)
        do(client, "read", job)
        written.append(job)
        if stop.wait(0.05):
            return


def write_during(clients, *events):
    """Each client writes each format before and after each event. Returns their lists of jobs."""
    stop, lists = threading.Event(), [[] for _ in clients]
    with ThreadPoolExecutor() as pool, contextlib.ExitStack() as ending:
        ending.callback(stop.set)
        writers = [pool.submit(keep_writing, *named, written, stop)
                   for named, written in zip(clients.items(), lists)]
        for event in *events, stop.set:
            for writer, written, count in [*zip(writers, lists, map(len, lists))]:
                until(lambda: writer.result() if writer.done() else len(written) > count + 3, 120)
            event()
    for writer in writers:
        writer.result()
    return lists


def test_three_clients_go_on_without_their_node_and_read_each_other(make_cluster):
    go, modules = programs.prepare("go/registry"), programs.prepare("node_registry")
    cluster = with_registry(make_cluster, 3)
    victim = cluster.controller()
    urls = ",".join(Registry(cluster, n).url for n in (victim, *{1, 2, 3} - {victim}))
    with Program(go / "program", urls) as franz, Program(
            "node", programs.HERE / "node_registry/jobs.js", urls,
            NODE_PATH=modules / "node_modules") as javascript:
        clients = {"python": Python(urls), "javascript": javascript, "go": franz}
        lists = write_during(clients, lambda: cluster.kill(victim), lambda: cluster.start(victim))
        jobs = [job for written in lists for job in written]
        ids = [int.from_bytes(base64.b64decode(job["value"])[1:5], "big") for job in jobs]
        assert len(set(ids)) == len(ids)
        until(lambda: Registry(cluster, victim).call("GET", f"/schemas/ids/{max(ids)}")[0] == 200)
        for node, (job, number) in itertools.product((1, 2, 3), zip(jobs, ids)):
            assert Registry(cluster, node).ok("GET", f"/schemas/ids/{number}/versions") == \
                [{"subject": job["topic"] + "-value", "version": 1}]
        for client, written in itertools.product(clients.values(), lists):
            for job in written[:3]:
                do(client, "read", job)
        for job in jobs[:3]:
            do(franz, "administer", job)
