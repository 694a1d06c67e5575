# Lists the folder $1: its path and each name after its type, all ended by NUL; a NUL; then a line of size and time for each name.

: "${files_max?}"
cd -P -- "$1" || exit
[ -r . ] || { printf '%s cannot be read\n' "$PWD" >&2; exit 1; }
printf '%s\0' "$PWD"
set --
for f in ./* ./.[!.]* ./..?*; do
  [ -e "$f" ] || [ -L "$f" ] || continue
  if [ -d "$f" ]; then printf 'd%s\0' "${f#./}"; else printf 'f%s\0' "${f#./}"; fi
  set -- "$@" "$f"
  [ $# -le "$files_max" ] || break
done
printf '\0'
[ $# = 0 ] || stat -c '%s %Y' "$@" 2>/dev/null
exit 0
