# Copies files to the same paths below the folder $1, where their folders exist. Blocks are shared where the file system can.

target=$1 status=0
shift
for path; do cp -a --reflink=auto -T -- "$path" "$target/$path" || status=1; done
exit $status
