# SPDX-License-Identifier: Apache-2.0
"""An object store in this process's memory, behind the faults of objects.py. It checks no signature.

    store = FakeStore()
    Keeper(node, store)
    store.always = "down"   # an outage, until it is None again
"""
import base64
import hashlib
import urllib.parse

from objects import BUCKET, Store, error

Reply = tuple[int, dict[str, str], bytes]


def document(root: str, content: str = "") -> Reply:
    return 200, {"Content-Type": "application/xml"}, f"<{root}>{content}</{root}>".encode()


class FakeStore(Store):
    """With `object_lock`, an upload needs a checksum, as at Amazon. `google` refuses conditional multipart uploads."""

    def __init__(self, object_lock: bool = False, google: bool = False) -> None:
        self.object_lock, self.google = object_lock, google
        self.objects: dict[str, bytes] = {}  # by name, without the prefix
        self.uploads: dict[str, dict[int, bytes]] = {}
        self.last_headers: dict[str, str] = {}
        super().__init__()

    def backend(self) -> None:
        return None

    def forward(self, method: str, path: str, body: bytes, headers: dict[str, str]) -> Reply:
        url = urllib.parse.urlsplit(path)
        name, query = url.path.removeprefix(f"/{BUCKET}/{self.prefix}/"), dict(urllib.parse.parse_qsl(url.query, True))
        with self.lock:
            self.last_headers = headers
            if "list-type" in query:
                return self.listing(query["prefix"])
            if method == "GET":
                return self.download(name, headers)
            if method == "DELETE":
                (self.uploads if query else self.objects).pop(query.get("uploadId", name), None)
                return 204, {}, b""
            return self.upload(name, query, body, headers) if method == "PUT" else self.multipart(name, query, headers)

    def listing(self, prefix: str) -> Reply:
        return document("ListBucketResult", "<IsTruncated>false</IsTruncated>" + "".join(
            f"<Contents><Key>{self.prefix}/{name}</Key><Size>{len(data)}</Size></Contents>"
            for name, data in sorted(self.objects.items()) if f"{self.prefix}/{name}".startswith(prefix)))

    def download(self, name: str, headers: dict[str, str]) -> Reply:
        if name not in self.objects:
            return error(404, "NoSuchKey")
        if "Range" not in headers:
            return 200, {}, self.objects[name]
        first, last = map(int, headers["Range"].removeprefix("bytes=").split("-"))
        data = self.objects[name][first:last + 1]
        return (206, {}, data) if data else error(416, "InvalidRange")

    def upload(self, name: str, query: dict[str, str], body: bytes, headers: dict[str, str]) -> Reply:
        digest, stated = hashlib.md5(body).digest(), headers.get("Content-MD5")
        if stated is None and self.object_lock:
            return error(400, "InvalidRequest")
        if stated is not None and base64.b64decode(stated) != digest:
            return error(400, "BadDigest")
        if query:
            self.uploads[query["uploadId"]][int(query["partNumber"])] = body
        elif name in self.objects and "If-None-Match" in headers:
            return error(412, "PreconditionFailed")
        else:
            self.objects[name] = body
        return 200, {"ETag": f'"{digest.hex()}"'}, b""

    def multipart(self, name: str, query: dict[str, str], headers: dict[str, str]) -> Reply:
        if "If-None-Match" in headers and self.google:
            return error(400, "NotImplemented")
        if "If-None-Match" in headers and name in self.objects:
            return error(412, "PreconditionFailed")
        if "uploads" in query:
            self.uploads[upload := str(len(self.requests))] = {}
            return document("InitiateMultipartUploadResult", f"<UploadId>{upload}</UploadId>")
        self.objects[name] = b"".join(part for _, part in sorted(self.uploads.pop(query["uploadId"]).items()))
        return document("CompleteMultipartUploadResult")

    def request(self, method: str, name: str, body: bytes = b"") -> bytes:
        with self.lock:
            if method == "PUT":
                self.objects[name] = body
            return self.objects.pop(name) if method == "DELETE" else self.objects[name]

    def names(self) -> list[str]:
        with self.lock:
            return sorted(self.objects)
