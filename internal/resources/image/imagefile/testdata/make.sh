#!/bin/sh
# Packs disk.raw.gz again with the tools that vendors use.
set -eu
cd "$(dirname "$0")"
gzip -dc disk.raw.gz >disk.raw
trap 'rm disk.raw' EXIT
fallocate --dig-holes disk.raw
xz -c --x86 --lzma2=preset=0 disk.raw >x86.xz
xz -c --delta=dist=4 --lzma2=preset=0 disk.raw >delta.xz
xz -c -T2 --arm64 --lzma2=preset=0 disk.raw >arm64.xz
{
  head -c 1000 disk.raw | xz -0 --check=crc32
  printf '\0\0\0\0'
  tail -c +1001 disk.raw | xz -0 --check=sha256 --block-size=400k
} >streams.xz
zstd -q --long=31 <disk.raw >long.zst
pzstd -q -c disk.raw >pzstd.zst
tar --sparse --owner=0 --group=0 -cJf sparse.tar.xz disk.raw
tar --sparse --owner=0 --group=0 --format=posix -czf posix.tar.gz disk.raw
rm -f ./*.zip
zip -q -fz zip64.zip disk.raw
zip -q -P secret encrypted.zip disk.raw
zip -q -Z bzip2 bzip2.zip disk.raw

# Disks with data in three places, as qemu-img writes them.
truncate -s 4M holes.raw
for mib in 0 1 3; do
  yes "data at $mib" | head -c 128K | dd of=holes.raw bs=1M seek=$mib conv=notrunc status=none
done
convert() {
  name=$1
  shift
  qemu-img convert -f raw -O "${name#*.}" "$@" holes.raw "$name"
  xz -f "$name"
}
convert plain.qcow2
convert compressed.qcow2 -c
convert v2.qcow2 -o compat=0.10
convert subclusters.qcow2 -o extended_l2=on
convert sparse.vmdk
convert stream.vmdk -o subformat=streamOptimized
rm holes.raw
