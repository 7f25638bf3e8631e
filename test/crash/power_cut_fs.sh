#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Cuts the power under a writing log on a real ext4, by FS_IOC_SHUTDOWN without a journal flush, and
# looks whether everything acknowledged is there after a remount. Needs root and a loop device;
# elsewhere it says why not and exits with 77 (skipped).
#
# usage: power_cut_fs.sh PROGRAM [ROUNDS]

set -eu
program=$1
rounds=${2:-5}

skip() {
    echo "skipped: $*"
    exit 77
}

[ "$(id -u)" = 0 ] || skip "mounting a file system needs root"
for tool in mkfs.ext4 mount umount; do
    command -v "$tool" >/dev/null 2>&1 || [ -x "/usr/sbin/$tool" ] || skip "no $tool"
done
PATH=$PATH:/usr/sbin:/sbin

# A mount namespace that another process makes meanwhile would copy this test's mount, and keep it
# alive. The remount would then get the file system that was shut down, without a recovery.
if [ -z "${TARN_HAS_OWN_MOUNTS:-}" ]; then
    unshare --mount true 2>/dev/null || skip "mount namespaces are not permitted"
    TARN_HAS_OWN_MOUNTS=1 exec unshare --mount "$0" "$@"
fi

folder=$(mktemp -d)
writer=
cleanup() {
    if [ -n "$writer" ]; then kill -9 "$writer" 2>/dev/null || true; fi
    umount "$folder/mount" 2>/dev/null || true
    rm -rf "$folder"
}
trap cleanup EXIT
trap 'exit 1' INT TERM

truncate -s 64M "$folder/disk"
mkfs.ext4 -q -F "$folder/disk" >/dev/null 2>&1 || skip "mkfs.ext4 failed"
mkdir "$folder/mount"
mount -o loop "$folder/disk" "$folder/mount" 2>/dev/null || skip "loop mounts are not permitted"

# Waits until the writer has an acknowledgement of this round: a cut while it still opens its log
# would test nothing.
await_ack() {
    tries=0
    while [ "$(cksum <"$folder/ack")" = "$1" ]; do
        tries=$((tries + 1))
        [ "$tries" -le 600 ] || { echo "the writer wrote nothing in a minute"; exit 1; }
        sleep 0.1
    done
}

: >"$folder/ack"
round=1
while [ "$round" -le "$rounds" ]; do
    before=$(cksum <"$folder/ack")
    "$program" write "$folder/mount/wal" "$folder/ack" &
    writer=$!
    await_ack "$before"
    sleep "0.$((round * 2))"
    "$program" cut "$folder/mount" || skip "the kernel does not offer FS_IOC_SHUTDOWN"
    wait "$writer" || {
        echo "the writer failed otherwise than by the cut"
        exit 1
    }
    writer=
    umount "$folder/mount"
    mount -o loop "$folder/disk" "$folder/mount"
    "$program" check "$folder/mount/wal" "$folder/ack"
    round=$((round + 1))
done
