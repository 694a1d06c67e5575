# Makes Aether's login on a new machine.
# The host key comes into force last, so a command that has verified it finds the user. On an image without sudo the user gets root's id.
# The password "*" matches nothing, whereas the default "!" would lock the account. AETHER_ROOT marks a test's machine.

: "${user?}" "${config?}"
[ -z "${AETHER_ROOT:-}" ] && [ -f /etc/ssh/sshd_config ] || exit 0
PATH=$PATH:/usr/sbin:/sbin
if command -v sudo >/dev/null; then
  (umask 337; echo "$user ALL=(ALL) NOPASSWD:ALL" >"/etc/sudoers.d/$user")
else
  set -- -o -u 0
fi
useradd --system -m -s /bin/bash -p '*' "$@" "$user"
mkdir -p /etc/ssh/sshd_config.d
ln -sf "$config" /etc/ssh/sshd_config.d/00-aether.conf
grep -q '^Include /etc/ssh/sshd_config.d/' /etc/ssh/sshd_config || sed -i "1i Include $config" /etc/ssh/sshd_config
eval "${reload_sshd?}"
