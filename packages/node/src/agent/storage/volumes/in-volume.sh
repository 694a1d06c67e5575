# Runs a command in a volume. The workload has chosen the volume's links, and may change them during the copy, so the kernel must follow
# none. The mount point is one that every user can reach. Arguments: folder, "ro" or "rw", setpriv's options for the user, further
# capabilities. The command follows.

: "${set_nosymfollow?}"
mount -n --bind -o "$2,nosymfollow,nodev,nosuid,noexec" "$1" /tmp
follows_no_link() { grep '^[^ ]* [^ ]* [^ ]* [^ ]* /tmp ' /proc/self/mountinfo | tail -n 1 | grep -q nosymfollow; }
follows_no_link || perl -e "$set_nosymfollow" 2>/dev/null || true
if ! follows_no_link; then
  echo 'a copy at rest needs Linux 5.10 and util-linux 2.38 on its node, or Linux 5.14 and perl; start the workload, and copy then' >&2; exit 1
fi
cd /tmp || exit
user=${3:-$(stat --format='--reuid=%u --regid=%g --clear-groups' .)}
capabilities=-all,+dac_override,+fowner$4
shift 4
# shellcheck disable=SC2086 # The value is a list of words.
exec setpriv $user --no-new-privs --inh-caps=-all --bounding-set=$capabilities "$@"
