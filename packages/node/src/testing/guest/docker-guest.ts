/** The test guest with Debian's Docker, beside its podman. */
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { bootGuest, dockerDisk, type Guest, type GuestOptions } from "./guest.ts";

/** Docker does not run yet. */
export async function bootDockerGuest(options: GuestOptions): Promise<Guest> {
  const guest = await bootGuest({
    ...options,
    devices: ["-drive", `if=virtio,format=raw,readonly=on,file=${await dockerDisk()}`],
  });
  await guest.run(`mkdir -p /mnt/docker /mnt/upper /mnt/work /etc/docker /var/log; mount -o ro /dev/vdc /mnt/docker
    mount -t overlay -o lowerdir=/usr:/mnt/docker,upperdir=/mnt/upper,workdir=/mnt/work overlay /usr
    echo docker:x:999: >>/etc/group; echo 'DOCKER_OPTS=' >/etc/default/docker`);
  return guest;
}

/** Without systemd, so with the cgroup driver cgroupfs. */
export async function startDockerd(guest: Guest): Promise<void> {
  const start = (command: string, ready: string) =>
    guest.run(`GOGC=400 setsid ${command} >>/var/log/docker.log 2>&1 &
      until grep -qs '${ready}' /var/log/docker.log; do kill -0 $! || { tail /var/log/docker.log; exit 1; }; sleep 1; done`);
  // dockerd waits only 15 s for a containerd of its own.
  await start("containerd", "successfully booted");
  await start("dockerd --containerd=/run/containerd/containerd.sock", "API listen");
}

/**
 * Docker as Debian runs it: from its own units, with the cgroup driver systemd. The guest's first process is not systemd, so systemd gets
 * a PID namespace. The scripts of the result run in that.
 */
export async function startSystemd(guest: Guest): Promise<Guest> {
  const units = `for unit in docker containerd; do mkdir -p /etc/systemd/system/$unit.service.d
    printf '[Service]\\nEnvironment=GOGC=400\\nTimeoutSec=0\\nStandardOutput=append:/var/log/docker.log\\n' \\
      >/etc/systemd/system/$unit.service.d/test.conf
  done`;
  await guest.run(`${units}
    echo 0123456789abcdef0123456789abcdef >/etc/machine-id; echo ID=debian >/etc/os-release
    container=test setsid unshare --pid --fork --mount-proc /lib/systemd/systemd --unit=basic.target >/var/log/systemd.log 2>&1 &
    until [ -S /run/systemd/private ]; do kill -0 $!; sleep 1; done
    cat /proc/$!/task/$!/children >/run/systemd.pid`);
  const run = (script: string) =>
    guest.run(`nsenter --target $(cat /run/systemd.pid) --pid --mount sh -ec ${quoted(`cd /payload\n${script}`)}`);
  await run("systemctl start docker");
  return { ...guest, run };
}
