"""Flat keys, versions, lifecycle rules and object lock through boto3; run by 928-s3.sh."""
import datetime
import os
import pathlib
import time

import boto3
from botocore.exceptions import ClientError

s3 = boto3.client("s3")
PAST = datetime.datetime(2020, 1, 1, tzinfo=datetime.timezone.utc)
SOON = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0) + datetime.timedelta(9)


def fails(code, call, **arguments):
    try:
        call(**arguments)
    except ClientError as e:
        assert e.response["Error"]["Code"] == code, e
        return e.response["ResponseMetadata"]["HTTPHeaders"]
    raise AssertionError(f"no {code}")


def bucket(name, **more):
    s3.create_bucket(Bucket=name, **more)
    return {"Bucket": name}


def read(**key):
    return s3.get_object(**key)["Body"].read()


def keys(**query):
    return [o["Key"] for o in s3.list_objects_v2(**query).get("Contents", [])]


def versions(**query):
    """One to a page, so that every kind of marker is used."""
    return [(v.get("Key") or v["Prefix"], v.get("VersionId"), v.get("IsLatest"))
            for page in s3.get_paginator("list_object_versions").paginate(MaxKeys=1, **query)
            for kind in ("Versions", "DeleteMarkers", "CommonPrefixes") for v in page.get(kind, [])]


def upload(body, **key):
    begun = {"UploadId": s3.create_multipart_upload(**key)["UploadId"],
             "Bucket": key["Bucket"], "Key": key["Key"]}
    part = {"PartNumber": 1, "ETag": s3.upload_part(PartNumber=1, Body=body, **begun)["ETag"]}
    return s3.complete_multipart_upload(MultipartUpload={"Parts": [part]}, **begun)


def any_key_is_stored_as_written():
    b = bucket("plain")
    names = ["/", "/a", "a", "a/", "a//b", "a/../b", "a/b", ".", "..", "ü" * 512, "/" * 1024]
    for key in names:
        s3.put_object(Key=key, Body=key, **b)
    s3.copy_object(Key="copy//", CopySource={"Key": "a/../b", **b}, **b)
    upload(b"parts", Key="./parts", **b)
    want = {"copy//": b"a/../b", "./parts": b"parts", **{k: k.encode() for k in names}}
    assert [(k, read(Key=k, **b)) for k in keys(**b)] == sorted(want.items())
    assert versions(Prefix="a", Delimiter="/", **b) == [("a", "null", True), ("a/", None, None)]
    fails("KeyTooLongError", s3.put_object, Key="x" * 1025, **b)
    fails("NoSuchKey", s3.get_object, Key="no//such", **b)
    s3.delete_objects(Delete={"Objects": [{"Key": k, "VersionId": "null"} for k in want]}, **b)
    assert keys(**b) == []
    s3.put_object(Key="docs", Body=b"page", **b)


def versions_are_kept_until_they_are_named():
    b = bucket("versioned")
    k = {"Key": "d/k", **b}
    assert "VersionId" not in s3.put_object(Body=b"null", **k)
    s3.put_object(Key="folder/", **b)
    s3.put_bucket_versioning(VersioningConfiguration={"Status": "Enabled"}, **b)
    one = s3.put_object(Body=b"one", **k)["VersionId"]
    two = upload(b"two", **k)["VersionId"]
    marker = s3.delete_object(**k)["VersionId"]
    gone = s3.delete_object(Key="folder/", **b)["VersionId"]
    assert keys(**b) == []
    assert versions(**b) == [("d/k", marker, True), ("d/k", two, False), ("d/k", one, False),
                             ("d/k", "null", False), ("folder/", gone, True),
                             ("folder/", "null", False)]
    assert fails("NoSuchKey", s3.get_object, **k)["x-amz-delete-marker"] == "true"
    fails("MethodNotAllowed", s3.get_object, VersionId=marker, **k)
    fails("NoSuchVersion", s3.get_object, VersionId="0" * 32, **k)
    assert s3.get_object_tagging(VersionId=one, **k)["VersionId"] == one
    assert s3.get_object_attributes(VersionId=two, ObjectAttributes=["ETag"], **k)["VersionId"] == two
    fails("PreconditionFailed", s3.delete_object, IfMatch="*", **k)
    fails("BucketNotEmpty", s3.delete_bucket, **b)
    assert s3.delete_object(VersionId=marker, **k)["DeleteMarker"] and read(**k) == b"two"
    copy = s3.copy_object(CopySource={"VersionId": one, **k}, **k)
    assert (copy["CopySourceVersionId"], read(**k)) == (one, b"one")
    s3.put_bucket_versioning(VersioningConfiguration={"Status": "Suspended"}, **b)
    s3.put_object(Body=b"again", **k)
    assert [v[1] for v in versions(Prefix="d", **b)] == ["null", copy["VersionId"], two, one]
    for page in s3.get_paginator("list_object_versions").paginate(MaxKeys=1, **b):
        for v in page.get("Versions", []) + page.get("DeleteMarkers", []):
            s3.delete_object(Key=v["Key"], VersionId=v["VersionId"], **b)
    s3.delete_bucket(**b)


def rules_expire_what_they_name():
    b = bucket("logs")
    for key in "old/1", "old//2", "new/1":
        s3.put_object(Key=key, Body=b"x", **b)
    rules = [{"ID": "now", "Filter": {"Prefix": "old/"}, "Status": "Enabled",
              "Expiration": {"Date": PAST}},
             {"ID": "later", "Filter": {"Prefix": "new/"}, "Status": "Enabled",
              "Expiration": {"Days": 3}, "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 1}}]
    fails("NoSuchLifecycleConfiguration", s3.get_bucket_lifecycle_configuration, **b)
    s3.put_bucket_lifecycle_configuration(LifecycleConfiguration={"Rules": rules}, **b)
    assert s3.get_bucket_lifecycle_configuration(**b)["Rules"] == rules
    assert s3.head_object(Key="new/1", **b)["Expiration"].endswith('00:00:00 GMT", rule-id="later"')
    assert s3.create_multipart_upload(Key="new/2", **b)["AbortRuleId"] == "later"
    deadline = time.monotonic() + 60
    while keys(**b) != ["new/1"]:
        assert time.monotonic() < deadline, keys(**b)
        time.sleep(0.1)


def a_lock_holds_against_its_owner():
    b = bucket("vault", ObjectLockEnabledForBucket=True)
    k = {"Key": "backup", **b}
    lock = {"ObjectLockEnabled": "Enabled",
            "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 30}}}
    fails("InvalidBucketState", s3.put_object_lock_configuration, ObjectLockConfiguration=lock,
          Bucket="plain")
    fails("InvalidRequest", s3.put_object, Bucket="plain", Key="k", ObjectLockLegalHoldStatus="ON")
    s3.put_object_lock_configuration(ObjectLockConfiguration=lock, **b)
    assert s3.get_object_lock_configuration(**b)["ObjectLockConfiguration"] == lock
    fails("InvalidBucketState", s3.put_bucket_versioning,
          VersioningConfiguration={"Status": "Suspended"}, **b)

    governed = {"Mode": "GOVERNANCE", "RetainUntilDate": SOON}
    v = {"VersionId": upload(b"x", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=SOON,
                             ObjectLockLegalHoldStatus="ON", **k)["VersionId"], **k}
    assert s3.get_object_retention(**v)["Retention"] == governed
    fails("AccessDenied", s3.delete_object, BypassGovernanceRetention=True, **v)
    s3.put_object_legal_hold(LegalHold={"Status": "OFF"}, **v)
    fails("AccessDenied", s3.delete_object, **v)
    s3.delete_object(BypassGovernanceRetention=True, **v)

    body = os.urandom(5000)
    v["VersionId"] = s3.put_object(Body=body, **k)["VersionId"]
    assert s3.head_object(**k)["ObjectLockMode"] == "COMPLIANCE"
    s3.put_object_retention(Retention=s3.get_object_retention(**v)["Retention"], **v)
    fails("AccessDenied", s3.put_object_retention, Retention=governed,
          BypassGovernanceRetention=True, **v)
    done = s3.delete_objects(Delete={"Objects": [{"Key": "backup", "VersionId": v["VersionId"]}]},
                             BypassGovernanceRetention=True, **b)
    assert done["Errors"][0]["Code"] == "AccessDenied"
    fails("AccessDenied", s3.put_object_retention, Retention={}, BypassGovernanceRetention=True, **v)
    s3.put_object_lock_configuration(ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"}, **b)
    fails("AccessDenied", s3.delete_object, **v)
    s3.put_object_lock_configuration(ObjectLockConfiguration=lock, **b)
    pathlib.Path("backup").write_bytes(body)
    pathlib.Path("kept").write_text(v["VersionId"])


any_key_is_stored_as_written()
versions_are_kept_until_they_are_named()
rules_expire_what_they_name()
a_lock_holds_against_its_owner()
