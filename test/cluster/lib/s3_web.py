"""What web applications do with boto3; run by 928-s3.sh with the keys of other callers."""
import base64
import datetime
import hashlib
import json
import os
import random
import sys
import zlib

import boto3
import urllib3
from awscrt import checksums
from botocore import UNSIGNED
from botocore.config import Config
from botocore.exceptions import ClientError

URL = os.environ["AWS_ENDPOINT_URL"]
ORIGIN = "https://app.example.test"
web = urllib3.PoolManager(ca_certs=os.environ["AWS_CA_BUNDLE"], retries=False)
OF_ANN = {"ExpectedBucketOwner": "ann"}
rng = random.Random(1)


def client(key=":", **config):
    key_id, secret = key.split(":")
    return boto3.client("s3", aws_access_key_id=key_id or None, aws_secret_access_key=secret or None,
                        config=Config(retries={"max_attempts": 0}, **config))


s3, v4, v2 = client(), client(signature_version="s3v4"), client(signature_version="s3")
nobody = client(signature_version=UNSIGNED)
other, user = map(client, sys.argv[1:3])  # the account eve; ann's user bob, who has no role


def same(got, right):
    assert got == right, (got, right)


def fails(code, call, *positional, **arguments):
    try:
        call(*positional, **arguments)
    except ClientError as e:
        assert e.response["Error"]["Code"] == code, e
        return e.response["Error"]["Message"]
    raise AssertionError(f"no {code}")


def outcome(response):
    code = response.data.partition(b"<Code>")[2].partition(b"<")[0].decode()
    return f"{response.status} {code}".strip()


def fetch(path, method="GET", **request):
    return web.request(method, path if "://" in path else f"{URL}/{path}", **request)


def read(caller, **key):
    return caller.get_object(**key)["Body"].read()


def bucket(name, **arguments):
    s3.create_bucket(Bucket=name, **arguments)
    return {"Bucket": name}


def policy(b, *statements):
    """Each statement is (effect, principal, action, suffix of the resource[, condition])."""
    s3.put_bucket_policy(**b, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": effect, "Principal": {"AWS": who}, "Action": action,
         "Resource": f"arn:aws:s3:::{b['Bucket']}{suffix}", **dict(zip(["Condition"], more))}
        for effect, who, action, suffix, *more in statements]}))


DIGESTS = {
    "CRC32": lambda data: zlib.crc32(data).to_bytes(4),
    "CRC32C": lambda data: checksums.crc32c(data).to_bytes(4),
    "CRC64NVME": lambda data: checksums.crc64nvme(data).to_bytes(8),
    "SHA1": lambda data: hashlib.sha1(data).digest(),
    "SHA256": lambda data: hashlib.sha256(data).digest(),
}


def checksum(algorithm, data):
    return base64.b64encode(DIGESTS[algorithm](data)).decode()


def claims_are_checked_or_refused():
    b = bucket("claims")
    k = {"Key": "k", **b}
    s3.put_object(Body=b"12345", ContentEncoding="deflate, gzip", ContentType="a/b", **k)
    same(s3.head_object(**k)["ContentEncoding"], "deflate, gzip")
    owner = s3.get_bucket_acl(**b)["Owner"]["ID"]
    same(read(s3, ExpectedBucketOwner=owner, **k), b"12345")
    fails("AccessDenied", s3.delete_object, ExpectedBucketOwner="eve", **k)
    fails("AccessDenied", s3.copy_object, Key="c", CopySource=k, ExpectedSourceBucketOwner="eve", **b)
    for name, arguments in {
            "x-amz-server-side-encryption": {"ServerSideEncryption": "aws:kms"},
            "x-amz-website-redirect-location": {"WebsiteRedirectLocation": "/"},
            "x-amz-grant-read": {"GrantRead": "id=eve"},
            "x-amz-write-offset-bytes": {"WriteOffsetBytes": 5}}.items():
        assert name in fails("NotImplemented", s3.put_object, **arguments, **k).lower()
    fails("NotImplemented", s3.delete_object, IfMatchSize=1, **k)
    fails("InvalidStorageClass", s3.put_object, StorageClass="TAPE", **k)
    fails("InvalidRequest", s3.copy_object, CopySource=k, **k)
    fails("InvalidArgument", s3.copy_object, CopySource=k, MetadataDirective="MERGE", **k)
    s3.copy_object(CopySource=k, MetadataDirective="REPLACE", **k)
    same(s3.head_object(**k)["ContentType"], "application/octet-stream")
    upload = {"UploadId": s3.create_multipart_upload(**k)["UploadId"], "PartNumber": 1, **k}
    for code, ranges in {"InvalidRange": ["bytes=0-5", "bytes=5-5"],
                         "InvalidArgument": ["bytes=1-", "bytes=-2", "0-2", "bytes=0-1,3-4"]}.items():
        for text in ranges:
            fails(code, s3.upload_part_copy, CopySource=k, CopySourceRange=text, **upload)
    s3.put_object(Key="empty", **b)
    fails("InvalidRange", s3.get_object, Key="empty", Range="bytes=0-0", **b)
    fails("NoSuchWebsiteConfiguration", s3.get_bucket_website, **b)
    fails("NotImplemented", s3.delete_bucket_website, **b)
    same(outcome(fetch("claims/k")), "403 AccessDenied")
    same(outcome(fetch("claims?AWSAccessKeyId=a&prefix=%ff")), "400 InvalidRequest")


def checksums_come_back():
    b = bucket("sums")
    k, body = {"Key": "k", **b}, rng.randbytes(70001)
    for algorithm in DIGESTS:
        name, right = "Checksum" + algorithm, checksum(algorithm, body)
        same(s3.put_object(Body=body, ChecksumAlgorithm=algorithm, **k)[name], right)
        fails("BadDigest", s3.put_object, Body=b"other", **{name: right}, **k)
        same(s3.head_object(ChecksumMode="ENABLED", **k)[name], right)
        same(s3.get_object_attributes(ObjectAttributes=["Checksum"], **k)["Checksum"],
             {name: right, "ChecksumType": "FULL_OBJECT"})
    assert "ChecksumSHA256" not in s3.head_object(**k)
    same(read(s3, Range="bytes=1-2", **k), body[1:3])
    same(s3.list_objects_v2(**b)["Contents"][0]["ChecksumAlgorithm"], ["SHA256"])
    copy = s3.copy_object(Key="c", CopySource=k, ChecksumAlgorithm="CRC32C", **b)
    same(copy["CopyObjectResult"]["ChecksumCRC32C"], checksum("CRC32C", body))
    fails("InvalidRequest", s3.put_object, ChecksumSHA256="short", **k)


def multipart_checksums_come_back():
    k = {"Key": "parts", "Bucket": "sums"}
    source = {**k, "Key": "source"}
    pieces = [rng.randbytes(5 << 20), b"the end"]
    s3.put_object(Body=pieces[0], **source)
    for algorithm, kind in ("SHA256", "COMPOSITE"), ("CRC64NVME", "FULL_OBJECT"):
        name = "Checksum" + algorithm
        right = (checksum(algorithm, b"".join(pieces)) if kind == "FULL_OBJECT" else
                 checksum(algorithm, b"".join(map(DIGESTS[algorithm], pieces))) + "-2")
        upload = {"UploadId": s3.create_multipart_upload(ChecksumAlgorithm=algorithm, **k)["UploadId"],
                  **k}
        s3.upload_part_copy(PartNumber=1, CopySource=source, **upload)
        fails("InvalidRequest", s3.upload_part, PartNumber=2, Body=pieces[1], **upload)  # CRC32
        s3.upload_part(PartNumber=2, Body=pieces[1], ChecksumAlgorithm=algorithm, **upload)
        parts = [{f: p[f] for f in ("PartNumber", "ETag", name)}
                 for p in s3.list_parts(**upload)["Parts"]]
        same([p[name] for p in parts], [checksum(algorithm, p) for p in pieces])
        complete, wrong = s3.complete_multipart_upload, checksum(algorithm, b"")
        fails("InvalidPart", complete, MultipartUpload={"Parts": [{**parts[0], name: wrong}]}, **upload)
        upload["MultipartUpload"] = {"Parts": parts}
        fails("BadDigest", complete, **{name: wrong}, **upload)
        fails("InvalidRequest", complete, MpuObjectSize=1, **upload)
        done = complete(**{name: right}, **upload)
        same((done[name], done["ChecksumType"]), (right, kind))
        fails("BadDigest", complete, **{name: wrong}, **upload)
        got = s3.get_object(PartNumber=2, **k)
        same((got["Body"].read(), got["PartsCount"], got[name]), (pieces[1], 2, parts[1][name]))
        fails("InvalidPartNumber", s3.get_object, PartNumber=3, **k)
        shown = s3.get_object_attributes(ObjectAttributes=["ObjectParts", "ObjectSize"],
                                         PartNumberMarker=1, **k)
        same((shown["ObjectSize"], shown["ObjectParts"]["TotalPartsCount"]), ((5 << 20) + 7, 2))
        same(shown["ObjectParts"]["Parts"], [{"PartNumber": 2, "Size": 7, name: parts[1][name]}])
    fails("InvalidRequest", s3.create_multipart_upload, ChecksumAlgorithm="SHA1",
          ChecksumType="FULL_OBJECT", **k)


def tags_are_kept():
    b = bucket("tags")
    k, tags = {"Key": "a//b", **b}, [{"Key": "a b", "Value": "<ü>"}, {"Key": "z", "Value": ""}]
    s3.put_object(Tagging="z&a+b=%3C%C3%BC%3E", **k)
    same(s3.get_object(**k)["TagCount"], 2)
    s3.copy_object(Key="kept", CopySource=k, **b)
    s3.copy_object(Key="new", CopySource=k, TaggingDirective="REPLACE", Tagging="z=", **b)
    s3.delete_object_tagging(**k)
    same([s3.get_object_tagging(Key=key, **b)["TagSet"] for key in ("kept", "new", "a//b")],
         [tags, tags[1:], []])
    for bad in tags * 2, [{"Key": str(i), "Value": ""} for i in range(11)]:
        fails("InvalidTag", s3.put_object_tagging, Tagging={"TagSet": bad}, **k)
    fails("NoSuchTagSet", s3.get_bucket_tagging, **b)
    s3.put_bucket_tagging(Tagging={"TagSet": tags}, **b)
    same(s3.get_bucket_tagging(**b)["TagSet"], tags)


def urls_of_both_versions_grant_what_was_signed():
    b = bucket("links")
    k = {"Key": "a b/ü+.txt", **b}
    v2.put_object(Body=b"x", Metadata={"a": "b"}, **k)
    same([o["Key"] for o in v2.list_objects(**b)["Contents"]], [k["Key"]])
    for signer in s3, v4:
        link = signer.generate_presigned_url
        put = link("put_object", {"ContentType": "text/plain", **k})
        same(fetch(put, "PUT", body=b"new", headers={"Content-Type": "text/plain"}).status, 200)
        for extra in {"Content-Type": "text/html"}, {"x-amz-acl": "public-read"}:
            same(fetch(put, "PUT", headers={"Content-Type": "text/plain", **extra}).status, 403)
        url = link("get_object", {"ResponseContentDisposition": "attachment; filename=a b", **k})
        got = fetch(url)
        same((got.data, got.headers["Content-Disposition"]), (b"new", "attachment; filename=a b"))
        for changed in url + "&acl", url + "&attributes", url.replace("attachment", "inline"):
            same(outcome(fetch(changed)), "403 SignatureDoesNotMatch")
    assert "AWSAccessKeyId" in s3.generate_presigned_url("get_object", k)
    same(outcome(fetch(s3.generate_presigned_url("get_object", k, -5))), "403 AccessDenied")


def forms_keep_to_their_policy():
    b = bucket("forms")

    def post(form, content=b"hello", **fields):
        return fetch(form["url"], "POST", headers={"x-amz-acl": "public-read"},
                     fields=[*{**form["fields"], **fields}.items(), ("file", ("n.txt", content))])

    for signer in s3, v4:
        form = signer.generate_presigned_post(
            "forms", "in/${filename}", {"Content-Type": "text/plain", "x-amz-meta-a": "b"},
            [["starts-with", "$Content-Type", "text/"], {"x-amz-meta-a": "b"},
             ["content-length-range", 1, 100000], ["starts-with", "$success_action_status", ""],
             ["starts-with", "$success_action_redirect", ""]])
        body = rng.randbytes(100000)
        same(outcome(post(form, body)), "204")
        same(outcome(post(form, body + b"x")), "400 EntityTooLarge")
        same(outcome(post(form, b"")), "400 EntityTooSmall")
        for fields in {"key": "out"}, {"acl": "public-read"}, {"Content-Type": "text/a,image/b"}:
            same(outcome(post(form, **fields)), "403 AccessDenied")
        same(outcome(post(form, policy=base64.b64encode(b"{}"))), "403 SignatureDoesNotMatch")
        got = s3.get_object(Key="in/n.txt", **b)
        same((got["Body"].read(), got["ContentType"], got["Metadata"]), (body, "text/plain", {"a": "b"}))
        same(fetch("forms/in/n.txt").status, 403)
        assert b"<Key>in/n.txt</Key>" in post(form, success_action_status="201").data
        same(post(form, success_action_redirect=ORIGIN).headers["Location"].partition("&etag")[0],
             ORIGIN + "?bucket=forms&key=in%2Fn.txt")
    same(outcome(post(s3.generate_presigned_post("forms", "k", ExpiresIn=-5))), "403 AccessDenied")
    same(outcome(post({"url": URL + "/forms", "fields": {"key": "k"}})), "403 AccessDenied")


def cors_rules_answer_pages():
    b = bucket("cors")
    rules = [{"AllowedOrigins": ["https://*.example.test"], "AllowedMethods": ["PUT", "GET"],
              "AllowedHeaders": ["x-amz-*"], "ExposeHeaders": ["ETag"], "MaxAgeSeconds": 60}]
    fails("NoSuchCORSConfiguration", s3.get_bucket_cors, **b)
    s3.put_bucket_cors(CORSConfiguration={"CORSRules": rules}, **b)
    same(s3.get_bucket_cors(**b)["CORSRules"], rules)

    def preflight(url, origin=ORIGIN, method="PUT", headers="X-Amz-Date"):
        return fetch(url, "OPTIONS", headers={
            "Origin": origin, "Access-Control-Request-Method": method,
            "Access-Control-Request-Headers": headers}).status

    same([preflight("cors/k"), preflight("cors/k", origin="https://example.test"),
          preflight("cors/k", method="DELETE"), preflight("cors/k", headers="range")],
         [200, 403, 403, 403])
    rejected = fetch(v4.generate_presigned_url("get_object", {"Key": "k", **b}) + "0",
                    headers={"Origin": ORIGIN})
    same((rejected.status, rejected.headers["Access-Control-Allow-Origin"]), (403, ORIGIN))
    url = other.generate_presigned_url("put_object", {"Key": "k", **b})
    same([preflight(url), preflight(url, headers="x-amz-expected-bucket-owner")], [403, 200])
    other.create_bucket(**b)
    same(preflight(url), 403)
    s3.delete_bucket(**b)
    s3.create_bucket(**b)
    same(preflight("cors/k"), 403)


def acls_publish():
    b = bucket("media")
    k = {"Key": "public/./page.html", **b}
    s3.put_object(Body=b"<script>", ContentType="text/html", ACL="public-read", **k)
    s3.copy_object(Key="copy", CopySource=k, **b)
    same(read(nobody, **k), b"<script>")
    s3.put_object(Key="public/a", Body=b"a", ACL="public-read", **b)
    got = fetch("media/public/a?v=2")
    same((got.data, got.headers["Content-Security-Policy"], got.headers["X-Content-Type-Options"]),
         (b"a", "sandbox", "nosniff"))
    same(fetch("public/a", headers={"Host": "media.manta.dc1.triton.local:8444"}).data, b"a")
    for path in "media", "media/copy", "media/none", "media/public/a?acl", "media/public/a?tagging":
        same(outcome(fetch(path)), "403 AccessDenied")
    same(outcome(fetch("media/public/a?response-content-type=text/html")), "400 InvalidRequest")
    same(fetch("media/public/a", "DELETE").status, 403)
    acl = s3.get_object_acl(**k)
    same([g["Permission"] for g in acl["Grants"]], ["FULL_CONTROL", "READ"])
    s3.put_object_acl(Key="copy", AccessControlPolicy={f: acl[f] for f in ("Owner", "Grants")}, **b)
    s3.put_object_acl(ACL="authenticated-read", **k)
    same((fetch("media/copy").status, read(other, **k, **OF_ANN)), (200, b"<script>"))
    fails("AccessDenied", read, nobody, **k)

    # Another account can have the name too, but cannot share it.
    fails("NoSuchBucket", other.list_objects_v2, **b)
    other.create_bucket(**b)
    fails("NoSuchKey", read, other, **k)
    fails("BucketAlreadyExists", other.put_object, ACL="public-read", **k)
    fails("BucketAlreadyExists", s3.create_bucket, Bucket="eve", ACL="public-read")

    s3.put_bucket_acl(ACL="public-read", **b)
    s3.create_bucket(ACL="private", **b)
    same((nobody.list_objects_v2(**b)["KeyCount"], fetch("media/none").status), (3, 404))
    s3.put_public_access_block(PublicAccessBlockConfiguration={
        "BlockPublicAcls": True, "IgnorePublicAcls": True, "BlockPublicPolicy": True}, **b)
    same((fetch("media").status, fetch("media/copy").status), (403, 403))
    fails("AccessDenied", s3.put_object, ACL="public-read", **k)
    fails("AccessDenied", policy, b, ("Allow", "*", "s3:GetObject", "/*"))


def policies_share():
    b = bucket("shared")
    eve, bob = "arn:aws:iam::eve:root", "arn:aws:iam::ann:user/bob"
    s3.put_bucket_versioning(VersioningConfiguration={"Status": "Enabled"}, **b)
    old = s3.put_object(Key="www/a", Body=b"old", Tagging="a=b", **b)["VersionId"]
    for key in "www/a", "www/secret", "private":
        s3.put_object(Key=key, Body=key.encode(), **b)
    same(s3.get_object_tagging(Key="www/a", VersionId=old, **b)["TagSet"], [{"Key": "a", "Value": "b"}])
    soon = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1)).isoformat()
    policy(b, ("Allow", "*", "s3:GetObject", "/www/*", {"DateLessThan": {"aws:CurrentTime": soon}}),
           ("Allow", "*", "s3:GetObject", "/*", {"NotIpAddress": {"aws:SourceIp": "10.77.0.0/24"}}),
           ("Deny", "*", "s3:*", "/www/secret"),
           ("Allow", eve, "s3:*", "/eve/*"),
           ("Allow", eve, ["s3:ListBucket", "s3:*Policy"], "", {"StringLikeIfExists": {"s3:prefix": "eve/*"}}),
           ("Allow", bob, "s3:GetObject", "/private"))
    assert s3.get_bucket_policy_status(**b)["PolicyStatus"]["IsPublic"]
    same([fetch("shared/" + path).status for path in (
        "www/a", "www/secret", "private", "www/a?versionId=" + old, "www%2F..%2Fprivate", "")],
        [200, 403, 403, 403, 403, 403])
    fails("AccessDenied", read, s3, Key="www/secret", **b)
    same(read(user, Key="private", **b), b"private")
    fails("AccessDenied", user.put_bucket_policy, Policy="{}", **b)

    other.create_bucket(Bucket="eves")
    other.put_object(Bucket="eves", Key="k", Body=b"k" * 2000)
    hers = {**b, **OF_ANN}
    other.copy_object(Key="eve/k", CopySource="eves/k", **hers)
    other.copy_object(Bucket="eves", Key="a", CopySource="shared/www/a", ExpectedSourceBucketOwner="ann")
    same((read(s3, Key="eve/k", **b), read(other, Bucket="eves", Key="a")), (b"k" * 2000, b"www/a"))
    same(other.list_objects_v2(Prefix="eve/", **hers)["KeyCount"], 1)
    fails("AccessDenied", other.list_objects_v2, Prefix="www/", **hers)
    fails("AccessDenied", other.copy_object, Key="eve/p", CopySource="shared/private",
          ExpectedSourceBucketOwner="ann", **hers)
    fails("AccessDenied", other.delete_bucket_policy, **hers)
    gone = other.delete_objects(Delete={"Objects": [{"Key": "eve/k"}, {"Key": "www/a"}]}, **hers)
    same([o["Key"] for o in gone["Deleted"] + gone["Errors"]], ["eve/k", "www/a"])

    for what, statement in {
            "nobody": ("Allow", "arn:aws:iam::nobody:root", "s3:*", "/*"),
            "s3:GetObjekt": ("Deny", "*", "s3:GetObjekt", "/*"),
            "aws:SourceVpc": ("Allow", "*", "s3:*", "/*", {"StringEquals": {"aws:SourceVpc": "a"}}),
            "shared2": ("Allow", "*", "s3:*", "2/*")}.items():
        assert what in fails("MalformedPolicy", policy, b, statement)
    policy(b, ("Deny", "*", "s3:*", "*"))
    s3.delete_bucket_policy(**b)
    fails("NoSuchBucketPolicy", s3.get_bucket_policy, **b)
    same(fetch("shared/www/a").status, 403)


def urls_and_forms_mean_their_signers_bucket():
    b = bucket("drop", ACL="public-read-write")
    header = {"x-amz-expected-bucket-owner": "ann"}

    def post(form, **request):
        return outcome(fetch(form["url"], "POST", fields={**form["fields"], "file": ("f", b"x")}, **request))

    for version in "s3", "s3v4":
        eve = client(sys.argv[1], signature_version=version)
        url = eve.generate_presigned_url("put_object", {"Key": "k", **b})
        same(outcome(fetch(url, "PUT", body=b"x")), "404 NoSuchBucket")
        same(fetch(url, "PUT", body=b"x", headers=header).status, 403)
        same(fetch(url + "&x-amz-expected-bucket-owner=ann", "PUT", body=b"x").status, 403)
        form = eve.generate_presigned_post("drop", "k")
        same([post(form), post(form, headers=header)], ["404 NoSuchBucket", "403 AccessDenied"])
        same(post({**form, "fields": {**form["fields"], **header}}), "403 AccessDenied")

        url = eve.generate_presigned_url("put_object", {"Key": f"url-{version}", **b, **OF_ANN})
        same(fetch(url, "PUT", body=b"x", headers=header).status, 200)
        same(post(eve.generate_presigned_post("drop", f"form-{version}", dict(header), [header])), "204")
    same([o["Key"] for o in s3.list_objects_v2(**b)["Contents"]], ["form-s3", "form-s3v4", "url-s3", "url-s3v4"])


claims_are_checked_or_refused()
checksums_come_back()
multipart_checksums_come_back()
tags_are_kept()
urls_of_both_versions_grant_what_was_signed()
forms_keep_to_their_policy()
cors_rules_answer_pages()
acls_publish()
policies_share()
urls_and_forms_mean_their_signers_bucket()
