# Changes the owners of the image's files to the user and group ids that this machine has for the same names. It reads the original owners
# from the read-only image, so it can be repeated.
# shellcheck disable=SC2154 # It is a part of system.sh, which sets variables.

: "${numbers_name?}"
renumber() {
  # shellcheck source=/dev/null
  . "$generation/$numbers_name"
  [ -n "$owned" ] || return 0
  # shellcheck disable=SC2086 # The value is a list of words.
  (cd "$image" && find . \( $owned \) -exec stat -c '%u %g %a %n' {} +) | while read -r user group mode path; do
    eval "user=\${u$user:-$user} group=\${g$group:-$group}"
    chown -h "$user:$group" "$new/$path" || exit
    [ -L "$new/$path" ] || chmod "$mode" "$new/$path" || exit
  done
}
