"""The three nodes, their door and the receiver of alerts, as 536-project-lives.sh has set them up.

$CLUSTER has the nodes' files, and $RUN their sockets.
"""
import http.client
import json
import os
import socket
import ssl
import sys

from findings import log, require

CLUSTER = os.environ["CLUSTER"]
AS_OPERATOR = ("--run-dir", os.environ["RUN"] + "/1")
DOOR = ("10.77.0.1", 443)

unverified = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
unverified.check_hostname = False
unverified.verify_mode = ssl.CERT_NONE


def harness(*words):
    """Has the shell that reads our standard output run one of its functions."""
    order = " ".join(map(str, words))
    log(order)
    print(order, flush=True)
    status = sys.stdin.readline().strip()
    with open(os.path.join(CLUSTER, "answer")) as file:
        answer = file.read().strip()
    require(status == "0", f"expected `{order}` to succeed, but it has said: {answer}")
    return answer


def visit(host):
    """Returns the status and the text of the site's first page, or 0 and the error."""
    connection = http.client.HTTPConnection(host)
    try:
        connection.sock = unverified.wrap_socket(socket.create_connection(DOOR, timeout=5),
                                                 server_hostname=host)
        connection.request("GET", "/")
        answer = connection.getresponse()
        return answer.status, answer.read().decode().strip()
    except (OSError, http.client.HTTPException) as error:
        return 0, repr(error)
    finally:
        connection.close()


def alerts():
    """The problems that the account's receiver has been told of, each as its JSON."""
    with open(os.path.join(CLUSTER, "hooks", "requests")) as file:
        requests = [json.loads(line) for line in file if line.endswith("\n")]
    return [json.dumps(problem) for it in requests for problem in it["body"].get("problems", [])
            if problem["status"] != "resolved"]
