/**
 * For cpu and memory together, so that one reboot is enough. Linux has only `cgroup_disable=`. The kernel of the Raspberry Pi adds
 * `cgroup_enable=`, to undo the `cgroup_disable=memory` of its device tree.
 */
export const controllerRemedy =
  "take cgroup_disable= out of the kernel's command line (GRUB: /etc/default/grub), " +
  "or on a Raspberry Pi add cgroup_enable=memory to /boot/firmware/cmdline.txt; then reboot";
