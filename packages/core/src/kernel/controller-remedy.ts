/**
 * For cpu and memory together, so that one reboot is enough. Linux has only `cgroup_disable=`. The kernel of the Raspberry Pi adds
 * `cgroup_enable=`, to undo the `cgroup_disable=memory` of its device tree. A controller that is bound to a hierarchy of cgroup v1 is
 * enabled, and yet missing from v2.
 */
export const controllerRemedy =
  "boot with systemd.unified_cgroup_hierarchy=1 (for cgroup v2) and without any cgroup_disable= (GRUB: /etc/default/grub); " +
  "on a Raspberry Pi add cgroup_enable=memory to /boot/firmware/cmdline.txt, and reboot";
