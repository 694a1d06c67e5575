#!/bin/sh
# The command of the guest in kubelet-guest.ts. API_PORT is the API server's port on the host.
set -eu
export PATH=/usr/bin:/bin
insmod /overlay.ko
mount -t cgroup2 cgroup /sys/fs/cgroup
mount --make-rshared /
mkdir -p /etc/cni/net.d /etc/containerd /var/lib/kubelet /var/log
echo 0123456789abcdef0123456789abcdef >/etc/machine-id
echo '127.0.0.1 localhost' >>/etc/hosts
# Pods use the machine's network. This only makes the Node ready.
echo '{"cniVersion": "0.3.1", "name": "lo", "type": "loopback"}' >/etc/cni/net.d/loopback.conf
# In place of kube-proxy.
ip address add 10.96.0.1/32 dev lo
socat TCP-LISTEN:443,bind=10.96.0.1,fork "TCP:10.0.2.2:$API_PORT" &

# Under emulation the kubelet and containerd are never idle. In the root cgroup each of their threads would outweigh all pods together.
echo +cpu >/sys/fs/cgroup/cgroup.subtree_control
mkdir /sys/fs/cgroup/system
echo 15 >/sys/fs/cgroup/system/cpu.weight
echo $$ >/sys/fs/cgroup/system/cgroup.procs

cat >/etc/containerd/config.toml <<END
version = 2
[timeouts]
"io.containerd.timeout.task.state" = "60s"
"io.containerd.timeout.shim.load" = "60s"
"io.containerd.timeout.shim.cleanup" = "60s"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/busybox:test"
END
containerd >/var/log/containerd 2>&1 &
until [ -S /run/containerd/containerd.sock ]; do sleep 1; done
for image in /images/*; do ctr --connect-timeout 2m -n k8s.io images import "$image"; done

cat >/etc/kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
providerID: aether://vm/$(hostname)
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
enableServer: false
cgroupDriver: cgroupfs
makeIPTablesUtilChains: false
evictionHard: { memory.available: "0%", nodefs.available: "0%", imagefs.available: "0%" }
imageGCHighThresholdPercent: 100
runtimeRequestTimeout: 10m
END
# The label is that of a machine which has booted on another node since it first registered.
exec kubelet --config /etc/kubelet.yaml --kubeconfig /etc/kubeconfig --housekeeping-interval 1m \
  --node-labels topology.aether.infra/node=former >/var/log/kubelet 2>&1
