# Keeps other scripts out until this one ends. It locks a folder that every host has, and so leaves no file behind.

exec 9</etc/systemd
flock -w 100 9 || fail "another installation is at work on this machine"
