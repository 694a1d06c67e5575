# Gives login shells RKE2's programs and its kubeconfig.

export PATH="$PATH:/var/lib/rancher/rke2/bin"
[ ! -r /etc/rancher/rke2/rke2.yaml ] || export KUBECONFIG="${KUBECONFIG:-/etc/rancher/rke2/rke2.yaml}"
