# Removes what belongs to one machine or to the computer that builds, and the documentation. Licences stay.

cd "$1" &&
rm -rf etc/ssh/ssh_host_* etc/machine-id var/lib/dbus/machine-id etc/hostname etc/resolv.conf etc/dpkg/dpkg.cfg.d/99mmdebstrap &&
rm -rf usr/share/man/* usr/share/info/* usr/share/locale/* var/cache/debconf/*-old &&
find usr/share/doc -type f ! -name copyright -delete
