# SPDX-License-Identifier: Apache-2.0
"""Volumes as folders: a provisioner for claims, and the files of Secrets, ConfigMaps and tokens."""

import base64
import os
import pathlib
import tempfile

from stand_in.api import CORE, Api, Object


class Missing(Exception):
    """The pod waits for an object."""


def field(pod: Object, path: str) -> str:
    """A value of the downward API."""
    part, name = path.split(".")
    return str(pod[part][name])


class Volumes:
    """The volumes of all pods."""

    def __init__(self, api: Api, folder: pathlib.Path) -> None:
        self.api, self.folder = api, folder
        self.secrets, self.maps = api.mirror(f"{CORE}/secrets"), api.mirror(f"{CORE}/configmaps")
        self.claims = api.mirror(f"{CORE}/persistentvolumeclaims", self.provision)
        self.tokens: dict[str, bytes] = {}
        self.written: dict[pathlib.Path, dict[str, bytes]] = {}

    def provision(self, claim: Object) -> None:
        """A new volume looks like a new ext4. The real controller binds it."""
        about, spec = claim["metadata"], claim["spec"]
        folder = self.folder / about["uid"]
        if folder.exists():
            return
        (folder / "lost+found").mkdir(0o700, parents=True)
        self.api.need("POST", "/api/v1/persistentvolumes", {
            "metadata": {"name": f"pv-{about['uid']}"},
            "spec": {"capacity": spec["resources"]["requests"], "accessModes": spec["accessModes"],
                     "hostPath": {"path": str(folder)},
                     "claimRef": {key: about[key] for key in ("name", "namespace", "uid")}}})

    def of_claim(self, name: str) -> pathlib.Path:
        """The folder of a bound claim."""
        status, claim = self.api.call("GET", f"{CORE}/persistentvolumeclaims/{name}")
        if status != 200 or claim["status"]["phase"] != "Bound":
            raise Missing(f"the claim {name}")
        return self.folder / str(claim["metadata"]["uid"])

    def data(self, kind: str, name: str) -> dict[str, bytes]:
        """The keys of a Secret or a ConfigMap."""
        found = (self.secrets if kind == "secret" else self.maps).get(name)
        if found is None:
            raise Missing(f"the {kind} {name}")
        return {key: base64.b64decode(value) if kind == "secret" else value.encode()
                for key, value in found.get("data", {}).items()}

    def token(self, pod: Object, wish: Object) -> bytes:
        """A real token of the pod's service account. No test runs until it expires."""
        about, key = pod["metadata"], f"{pod['metadata']['uid']} {wish}"
        if key not in self.tokens:
            status, made = self.api.call(
                "POST", f"{CORE}/serviceaccounts/{pod['spec']['serviceAccountName']}/token",
                {"spec": {"audiences": [wish["audience"]] if "audience" in wish else [],
                          "expirationSeconds": wish["expirationSeconds"],
                          "boundObjectRef": {"kind": "Pod", "apiVersion": "v1",
                                             "name": about["name"], "uid": about["uid"]}}})
            if status != 201:
                raise Missing(made["message"])
            self.tokens[key] = made["status"]["token"].encode()
        return self.tokens[key]

    def files(self, pod: Object, kind: str, source: Object) -> dict[str, bytes]:
        """The files of a volume, or of one source of a projected volume."""
        if kind == "projected":
            return {path: text for each in source["sources"] for inner in each.items()
                    for path, text in self.files(pod, *inner).items()}
        if kind == "serviceAccountToken":
            return {source["path"]: self.token(pod, source)}
        if kind == "downwardAPI":
            return {each["path"]: field(pod, each["fieldRef"]["fieldPath"]).encode()
                    for each in source["items"]}
        assert kind in ("secret", "configMap"), f"volumes of the kind {kind} are not known here"
        data = self.data(kind, source.get("secretName") or source["name"])
        items = source.get("items") or [{"key": key, "path": key} for key in data]
        if absent := [each["key"] for each in items if each["key"] not in data]:
            raise Missing(f"the keys {absent}")
        return {each["path"]: data[each["key"]] for each in items}

    def write(self, folder: pathlib.Path, files: dict[str, bytes], mode: int, group: int) -> None:
        """All files change at once, by the rename of the link ..data. They belong to root."""
        if self.written.get(folder) == files:
            return
        version = pathlib.Path(tempfile.mkdtemp(prefix="..", dir=folder))
        version.chmod(0o755)
        for path, content in files.items():
            (version / path).write_bytes(content)
            os.chown(version / path, 0, group)
            (version / path).chmod(mode | (0o440 if group else 0))
            if not (folder / path).is_symlink():
                (folder / path).symlink_to(f"..data/{path}")
        (folder / "..next").symlink_to(version.name)
        (folder / "..next").rename(folder / "..data")
        self.written[folder] = files

    def prepare(self, pod: Object, home: pathlib.Path) -> dict[str, tuple[str, bool]]:
        """The folder of each volume, and whether it is read-only. A later call renews the files."""
        group, made = pod["spec"]["securityContext"].get("fsGroup", 0), {}
        for volume in pod["spec"].get("volumes", []):
            ((kind, source),) = (each for each in volume.items() if each[0] != "name")
            folder, is_read_only = home / "volumes" / volume["name"], source.get("readOnly", False)
            folder.mkdir(parents=True, exist_ok=True)
            if kind == "persistentVolumeClaim":
                folder = self.of_claim(source["claimName"])
                if group and not is_read_only:
                    os.chown(folder, 0, group)
                    folder.chmod(0o2775)
            elif kind == "emptyDir":
                folder.chmod(0o777)
            else:
                folder.chmod(0o755)
                self.write(folder, self.files(pod, kind, source), source["defaultMode"], group)
                is_read_only = True
            made[volume["name"]] = str(folder), is_read_only
        return made
