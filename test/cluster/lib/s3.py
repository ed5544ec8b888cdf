"""boto3 against an empty account; run by 928-s3.sh."""
import os
import random
import urllib.error
import urllib.request

import boto3
from botocore.auth import S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

s3 = boto3.client(
    "s3", endpoint_url=os.environ["S3_URL"], verify=os.environ["SSL_CERT_FILE"],
    region_name="anywhere", aws_access_key_id=os.environ["AWS_ACCESS_KEY_ID"],
    aws_secret_access_key=os.environ["AWS_SECRET_ACCESS_KEY"],
    config=Config(signature_version="s3v4", retries={"max_attempts": 0}))
B = {"Bucket": "test"}
K = {"Key": "dir/key", **B}
rng = random.Random(1)


def fails(code, call, **arguments):
    try:
        call(**arguments)
    except ClientError as e:
        assert e.response["Error"]["Code"] == code, e
    else:
        raise AssertionError(f"no {code}")


def word(most):
    return "".join(rng.choices("aa. &0ü//", k=rng.randint(0, most)))


def listings_match_a_sorted_list():
    keys = {"a/", "a/b", "a./", "a.txt", "a0"}
    while len(keys) < 40:
        keys.add(word(6) or "a")
    for key in sorted(keys):
        s3.put_object(Key=key, **B)
    for _ in range(1000 if os.environ.get("TEST_LONG") else 40):
        prefix, after, delimiter = word(2), word(3), rng.choice(["", "/", "/", "."])
        call, marker = rng.choice([("list_objects", "Marker"), ("list_objects_v2", "StartAfter")])
        want = {k[:k.find(delimiter, len(prefix)) + 1 or None] if delimiter else k
                for k in keys if k.startswith(prefix)}
        got = []
        for page in s3.get_paginator(call).paginate(
                Prefix=prefix, Delimiter=delimiter, MaxKeys=3, **{marker: after}, **B):
            got += sorted([o["Key"] for o in page.get("Contents", [])] +
                          [p["Prefix"] for p in page.get("CommonPrefixes", [])])
        assert got == sorted(k for k in want if k > after), (prefix, after, delimiter, got)
    s3.delete_objects(Delete={"Objects": [{"Key": k} for k in sorted(keys)]}, **B)
    assert s3.list_objects_v2(**B)["KeyCount"] == 0


def a_rejected_write_leaves_the_object():
    body = rng.randbytes(200000)
    for algorithm in "CRC32", "SHA1", "SHA256":
        etag = s3.put_object(Body=body, ChecksumAlgorithm=algorithm, Metadata={"a": "b  c"},
                             **K)["ETag"]
    fails("BadDigest", s3.put_object, Body=b"x", ChecksumCRC32="AAAAAA==", **K)
    fails("NotImplemented", s3.put_object, ServerSideEncryption="aws:kms", **K)
    fails("BucketNotEmpty", s3.delete_bucket, **B)
    fails("NoSuchKey", s3.get_object, Key="dir", **B)
    fails("304", s3.get_object, IfNoneMatch=etag, **K)
    s3.delete_object(Key="dir/key/", **B)
    got = s3.get_object(IfMatch=etag, **K)
    assert (got["Body"].read(), got["Metadata"]) == (body, {"a": "b  c"})
    assert "ContentEncoding" not in got


def parts_are_listed_copied_and_checked():
    s3.put_object(Body=b"0123456789", **K)
    upload = {"UploadId": s3.create_multipart_upload(**K)["UploadId"], **K}
    s3.upload_part(PartNumber=2, Body=b"x", **upload)
    s3.upload_part_copy(PartNumber=10, CopySource=K, CopySourceRange="bytes=2-4", **upload)
    assert [u["Key"] for u in s3.list_multipart_uploads(**B)["Uploads"]] == [K["Key"]]
    parts = [{k: p[k] for k in ("PartNumber", "ETag")} for p in s3.list_parts(**upload)["Parts"]]
    fails("NoSuchUpload", s3.abort_multipart_upload, **{**upload, "Key": "other"})
    fails("EntityTooSmall", s3.complete_multipart_upload, MultipartUpload={"Parts": parts},
          **upload)
    for _ in range(2):
        done = s3.complete_multipart_upload(MultipartUpload={"Parts": parts[1:]}, **upload)
    assert done["Location"] == os.environ["S3_URL"] + "/test/dir/key"
    got = s3.get_object(PartNumber=1, **K)
    assert (got["Body"].read(), got["ContentRange"]) == (b"234", "bytes 0-2/3")
    assert s3.head_object(PartNumber=1, **K)["ContentLength"] == 3
    fails("InvalidPartNumber", s3.get_object, PartNumber=2, **K)
    fails("InvalidRequest", s3.get_object, PartNumber=1, Range="bytes=0-0", **K)


def a_presigned_url_grants_only_what_was_signed():
    def fetch(method, **request):
        url = s3.generate_presigned_url(method.lower() + "_object", K)
        try:
            return urllib.request.urlopen(
                urllib.request.Request(url, method=method, **request)).read()
        except urllib.error.HTTPError as e:
            return e.read()

    assert fetch("PUT", data=b"new") == b""
    assert b"not signed" in fetch("PUT", headers={"x-amz-copy-source": "test/other"})
    assert fetch("GET") == b"new"


def a_presigned_url_may_have_headers_in_its_query():
    def put(query, body=b"", **headers):
        request = AWSRequest("PUT", f"{os.environ['S3_URL']}/test/{K['Key']}?{query}")
        keys = Credentials(os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"])
        S3SigV4QueryAuth(keys, "s3", "anywhere").add_auth(request)
        try:
            return urllib.request.urlopen(
                urllib.request.Request(request.url, body, headers, method="PUT")).status
        except urllib.error.HTTPError as e:
            return e.code

    s3.put_object(Key="source", Body=b"copied", **B)
    assert put("X-Amz-Copy-Source=test%2Fsource") == 200
    assert s3.get_object(**K)["Body"].read() == b"copied"
    assert put("X-Amz-Server-Side-Encryption=other") == 501
    assert put("x-amz-checksum-crc32=AAAAAQ%3D%3D", b"x") == 400
    assert put("x-amz-meta-a=b%0D%0Ac") == put("x-amz-meta-a%0D%0Ab=c") == 400
    assert put("x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-meta-a=b", b"x", **{"m-c": "d"}) == 200
    assert s3.head_object(**K)["Metadata"] == {"a": "b"}


fails("NoSuchBucket", s3.put_object, **K)
s3.create_bucket(**B)
assert [b["Name"] for b in s3.list_buckets()["Buckets"]] == ["test"]
listings_match_a_sorted_list()
a_rejected_write_leaves_the_object()
parts_are_listed_copied_and_checked()
a_presigned_url_grants_only_what_was_signed()
a_presigned_url_may_have_headers_in_its_query()
