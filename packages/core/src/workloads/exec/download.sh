# Writes the path $1 as a tar archive: a folder as "./" and what is below it, a file as one entry. Exit code 3: not found.

set -e
if [ -d "$1" ]; then cd "$1"; exec tar -cf - .; fi
[ -f "$1" ] || { printf '%s is no file or folder\n' "$1" >&2; exit 3; }
cd "${1%/*}/"
if tar --no-unquote --version >/dev/null 2>&1; then exec tar --no-unquote -chf - "./${1##*/}"; fi
exec tar -chf - "./${1##*/}"
