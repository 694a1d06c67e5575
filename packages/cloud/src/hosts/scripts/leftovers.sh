# Prints what stands in the way of an installation. An empty /var/lib/aether may be a disk that was mounted for it.

leftovers() {
  for path in /etc/aether /etc/systemd/system/aetherd.service; do [ ! -e $path ] || printf '%s ' $path; done
  [ ! -e /opt/aether ] || has_bundle || printf '/opt/aether '
  # shellcheck disable=SC2010 # Any other line counts, whatever the name.
  ! ls -A /var/lib/aether/ 2>/dev/null | grep -qvx 'lost+found' || printf '/var/lib/aether '
}
