"""The account ann, as a client of node 1 in its network namespace."""
import base64
import email.utils
import http.client
import json
import os
import ssl
import subprocess
from concurrent.futures import ThreadPoolExecutor

LOGIN, DOOR = "ann", "10.77.0.1"
DOCKER_PORT, STORE_PORT = 2376, 8444
CLIENTS = 8


def key_file(name):
    return f"{os.environ['A']}/{LOGIN}/{name}"


def operator(*words):
    return subprocess.run([os.environ["TRITON"], *map(str, words), "--run-dir", os.environ["RUN"] + "/1"],
                          capture_output=True, text=True)


class Refused(Exception):
    pass


class Client:
    def __init__(self, port=DOCKER_PORT):
        context = ssl._create_unverified_context()
        if port == DOCKER_PORT:
            context.load_cert_chain(key_file("cert.pem"), key_file("key.pem"))
        self.http = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=120)
        self.headers = {} if port == DOCKER_PORT else self.signature()

    @staticmethod
    def signature():
        date = email.utils.formatdate(usegmt=True)
        signed = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", key_file("key.pem")],
                                         input=f"date: {date}".encode())
        key = subprocess.check_output(["ssh-keygen", "-lE", "md5", "-f", key_file("line")], text=True).split()[1][4:]
        return {"Date": date, "Authorization": f'Signature keyId="/{LOGIN}/keys/{key}",algorithm="ecdsa-sha256",'
                                               f'signature="{base64.b64encode(signed).decode()}"'}

    def call(self, method, path, body=None):
        data = body if isinstance(body, bytes) or body is None else json.dumps(body)
        self.http.request(method, path, data, {"Content-Type": "application/json", **self.headers})
        response = self.http.getresponse()
        text = response.read()
        if response.status >= 400:
            raise Refused(f"{response.status} {text.decode()}")
        return json.loads(text) if text[:1] in (b"{", b"[") else text

    def secret(self, name, data, labels=None):
        return self.call("POST", "/secrets/create",
                         {"Name": name, "Data": base64.b64encode(data).decode(), "Labels": labels})["ID"]

    def container(self, labels=None, **host):
        return self.call("POST", "/containers/create", {
            "Image": "bb:1", "Cmd": ["httpd", "-f", "-p", "8080", "-h", "/bin"], "Labels": labels,
            "HostConfig": {"Memory": 128 << 20, "NetworkMode": "net", **host}})["Id"]

    def service(self, name):
        self.call("POST", "/services/create", {"Name": name, "Mode": {"Replicated": {"Replicas": 0}},
                                               "TaskTemplate": {"ContainerSpec": {"Image": "bb:1", "Args": ["true"]}}})


def at_once(count, take):
    """Calls take(client, 0), take(client, 1) and so on from several clients, whose changes then share commits."""
    def each(first):
        client = Client()
        for number in range(first, count, CLIENTS):
            take(client, number)

    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(each, range(CLIENTS)))


def fill(words, limit, take):
    """The same up to `limit`. The account may have a few things already, so the last are taken one by one."""
    client, surely = Client(), limit - 20
    at_once(surely, take)
    until_refused(words, limit - surely, lambda n: take(client, surely + n))


def until_refused(words, most, take):
    """Calls take(0), take(1) and so on. Within `most` calls and one more, a refusal must have these words."""
    for number in range(most + 1):
        try:
            take(number)
        except Refused as refusal:
            assert words in str(refusal), f"call {number} was refused for another reason: {refusal}"
            return
    raise AssertionError(f"no refusal with \"{words}\" after {most + 1} calls")
