# Restarts the member with the staged release.
# Argument: the content of selected.json. The script runs to its end even if the ssh connection breaks.
# shellcheck disable=SC2154 # It follows preamble.sh, which sets variables.

trap '' HUP PIPE
[ -f "$home.next/.staged" ] || fail "nothing is staged"
printf '%s\n' "$1" | as_daemon tee "$releases/selected.json.tmp" >/dev/null
sync "$releases/selected.json.tmp"
as_daemon mv "$releases/selected.json.tmp" "$releases/selected.json"
rm -rf "$home.old"
mv "$home" "$home.old"
mv "$home.next" "$home"
sync "$releases" "$home/.."
systemctl restart aetherd.service
rm -rf "$home.old"
