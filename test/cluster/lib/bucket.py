"""An external store that misbehaves, and limits on open transfers; run by 932-s3-bucket.sh.
Arguments: the command that runs triton as an operator."""
import base64
import hashlib
import http.client
import http.server
import os
import random
import re
import subprocess
import sys
import threading
import time
import urllib.parse

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

PLACE = urllib.parse.urlsplit(os.environ["S3_URL"])
MIB = 1 << 20
CONTENT = random.Random(1).randbytes(5 * MIB)
s3 = boto3.client("s3", endpoint_url=PLACE.geturl(), verify=os.environ["SSL_CERT_FILE"],
                  region_name="any",
                  config=Config(signature_version="s3v4", retries={"max_attempts": 0}))
K = {"Bucket": "test", "Key": "key"}
pieces, gets = {}, []
faults = []  # each handles one request for a piece; None lets it pass
ending = threading.Event()


class Store(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in {"Content_Length": len(body), **headers}.items():
            self.send_header(name.replace("_", "-"), str(value))
        self.end_headers()
        self.wfile.write(body)

    def range(self):
        low, high = map(int, re.findall(r"\d+", self.headers["Range"]))
        return pieces[self.key][low:high + 1]

    def do_GET(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        url = urllib.parse.urlsplit(self.path)
        self.key = url.path[len("/store/"):]
        if "/north/" not in self.headers["Authorization"]:
            self.answer(301, b"<Error><Code>PermanentRedirect</Code><Message>Go\nthere</Message>"
                        b"</Error>", x_amz_bucket_region="north")
        elif not self.key:
            prefix = urllib.parse.parse_qs(url.query)["prefix"][0]
            keys = "".join(f"<Key>{k}</Key>" for k in list(pieces) if k.startswith(prefix))
            self.answer(200, f"<ListBucketResult>{keys}</ListBucketResult>".encode())
        elif self.command == "DELETE":
            pieces.pop(self.key, None)
            self.answer(204, x_amz_delete_marker="true")
        elif faults and (fault := faults.pop(0)):
            fault(self)
        elif self.command == "PUT":
            pieces[self.key] = body
            self.answer(200, ETag='"1"')
        else:
            gets.append(self.key)
            self.answer(206, self.range())

    do_PUT = do_DELETE = do_GET


def error(status, code, **headers):
    return lambda r: r.answer(status, f"<Error><Code>{code}</Code></Error>".encode(), **headers)


def proxy_404(r):
    r.answer(404, b"404 page not found\n")


def maintenance_page(r):
    r.answer(200, b"<p>Back soon" * 20000, Content_Type="text/html")


def hang_up(r):
    r.close_connection = True


def cut_short(r):
    r.answer(206, r.range()[:200000], Content_Length=len(r.range()))
    hang_up(r)


def silence(_):
    ending.wait(120)


def triton(*words, **env):
    done = subprocess.run([sys.argv[1], *words, *sys.argv[2:]], env={**os.environ, **env},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60)
    return done.stdout


def fails(code, call, **arguments):
    try:
        call(**arguments)
    except ClientError as e:
        assert e.response["Error"]["Code"] == code, e
    else:
        raise AssertionError(f"no {code}")


def begin(method, key, **headers):
    """Sends the head of a presigned request."""
    url = s3.generate_presigned_url(method.lower() + "_object", {**K, "Key": key})
    c = http.client.HTTPSConnection(PLACE.netloc, timeout=60)
    c.putrequest(method, url[len(PLACE.geturl()):])
    for name, value in headers.items():
        c.putheader(name.replace("_", "-"), value)
    c.endheaders()
    return c


def open_upload(key, **headers):
    """The connection, and 100 if the upload was admitted."""
    c = begin("PUT", key, Expect="100-continue", **headers)
    return c, int(c.sock.recv(4096).split()[1])


def intact():
    assert s3.get_object(**K)["Body"].read() == CONTENT
    assert not faults


def the_setting_explains_itself(url):
    said = triton("storage", "set", "s3", url)
    assert "301 PermanentRedirect (Go there)" in said and "region north" in said, said
    assert "AWS_SESSION_TOKEN is set" in triton("storage", "set", "s3", url, AWS_SESSION_TOKEN="t")
    said = triton("storage", "set", "s3", url, AWS_REGION="", AWS_DEFAULT_REGION="north")
    assert "(current)" in said and "NoncurrentVersionExpiration" in said, said


def passing_faults_are_waited_out():
    faults[:] = [error(400, "RequestTimeout"), None, hang_up, proxy_404, None,
                 error(503, "SlowDown", Retry_After=1)]
    start = time.monotonic()
    s3.put_object(Body=CONTENT, **K)
    assert time.monotonic() - start >= 1
    faults[:] = [silence, cut_short, maintenance_page, None, error(404, "NoSuchBucket"), None,
                 error(408, "")]
    intact()


def only_the_store_can_lose_an_object():
    faults[:] = [error(404, "NoSuchBucket", Retry_After=600)]
    fails("ServiceUnavailable", s3.get_object, **K)
    assert "/test/key" not in triton("storage", "check")
    faults[:] = [error(404, "NoSuchKey")]
    fails("ServiceUnavailable", s3.get_object, **K)
    s3.get_object(Range="bytes=-10", **K)["Body"].read()
    assert "/test/key" in triton("storage", "check")
    intact()
    assert "/test/key" not in triton("storage", "check")


def joined_parts_get_their_md5_in_one_read():
    target, bodies = {**K, "Key": "joined"}, [CONTENT, b"end"]
    upload = {"UploadId": s3.create_multipart_upload(**target)["UploadId"], **target}
    parts = [{"PartNumber": n, "ETag": s3.upload_part(PartNumber=n, Body=b, **upload)["ETag"]}
             for n, b in enumerate(bodies, 1)]
    sums = b"".join(hashlib.md5(b).digest() for b in bodies)
    etag = f'"{hashlib.md5(sums).hexdigest()}-2"'
    gets.clear()
    assert s3.complete_multipart_upload(MultipartUpload={"Parts": parts}, **upload)["ETag"] == etag
    assert s3.head_object(IfMatch=etag, **target)["ETag"] == etag
    md5 = base64.b64encode(hashlib.md5(b"".join(bodies)).digest())
    until = time.monotonic() + 60
    while len(gets) < 4:  # nobody has asked for the MD5
        assert time.monotonic() < until, gets
        time.sleep(0.05)
    for _ in range(2):  # Manta's clients get it, and it is computed once
        head = subprocess.check_output(["curl", "-fsSI", "-H", "@signature",
                                        PLACE.geturl() + "/ann/stor/test/joined"])
        assert b"MD5: " + md5 in head, head
        assert len(gets) == 4, gets
    assert md5 in subprocess.check_output(["curl", "-fsS", "-H", "@signature",
                                           PLACE.geturl() + "/ann/stor/test"])
    assert s3.head_object(**target)["ETag"] == etag


def open_uploads_share_the_memory():
    triton("account", "limit", "ann", "--storage", "10g")
    held = []
    while not held or held[-1][1] == 100:
        held.append(open_upload("open", Content_Length=9 * MIB))
    assert held[-1][1] == 503 and 20 < len(held) < 110, (len(held), held[-1])
    assert begin("GET", "key").getresponse().read() == CONTENT  # links have their own share
    for c, _ in held:
        c.close()


def open_uploads_count_against_the_limit():
    triton("account", "limit", "ann", "--storage", "20m")  # 10 MiB are used
    first, status = open_upload("a", Content_Length=6 * MIB)
    assert status == 100
    assert open_upload("b", Content_Length=6 * MIB)[1] == 403
    stream, status = open_upload("c", Transfer_Encoding="chunked")
    assert status == 100
    stream.send(b"%x\r\n%b" % (6 * MIB, CONTENT[:4 * MIB + MIB // 8]))
    assert b"other open uploads" in stream.getresponse().read()
    first.send(bytes(6 * MIB))
    assert first.getresponse().status == 200
    s3.put_object(Body=CONTENT, **K)  # fits only because it replaces


server = http.server.ThreadingHTTPServer((PLACE.hostname, 0), Store)
server.handle_error = lambda *_: None
threading.Thread(target=server.serve_forever, daemon=True).start()
s3.create_bucket(Bucket="test")
try:
    the_setting_explains_itself("http://%s:%d/store" % server.server_address)
    passing_faults_are_waited_out()
    only_the_store_can_lose_an_object()
    joined_parts_get_their_md5_in_one_read()
    open_uploads_count_against_the_limit()
    open_uploads_share_the_memory()
finally:
    ending.set()
    triton("storage", "set", "s3", "off")
