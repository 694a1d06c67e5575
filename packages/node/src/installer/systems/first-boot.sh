# Installs the agent from the seed, at the first boot of a cloud image.

: "${seed?}" "${program_folder?}" "${program_files?}" "${machine_file?}"
set -eu
eval "${node_library?}"
cd "$seed"
for file in $program_files; do
  case $file in bin/*) mode=755 ;; *) mode=644 ;; esac
  install -D -m $mode "$program_folder/$file" "/$program_folder/$file"
done
install -m 644 "$program_folder/aether-agent.service" /etc/systemd/system/
eval "${copy_identity?}"
systemctl enable aether-agent.service
sync
# The machine file comes last, whole or not at all: it marks the work as done.
mv "$machine_file.new" "$machine_file"
sync
systemctl restart --no-block aether-agent.service
rm -r identity opt
cd /
umount "$seed"
