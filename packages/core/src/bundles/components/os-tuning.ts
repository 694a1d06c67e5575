/** The component `os_tuning`: values of the kernel, now and at every boot. Its settings are the spec's section of that name. */
import { dictionary, list, optional, record, text } from "../format/shape.ts";

const sysctlKey = text(/^[a-z]\w*(?:[./][\w@:-]+)+$/, "a key of sysctl, such as net.core.rmem_max", 200);
const sysfsPath = text(/^\/sys(?:\/[\w*][\w*.:@-]*)+$/, "a path below /sys, in which * stands for any text", 200);

/** systemd-tmpfiles would read % and \ as escapes. */
const sysfsValue = text(/^[\w,.:+-]+(?: [\w,.:+-]+)*$/, "words or numbers", 200);

export const osTuningSettings = record({
  modules: optional(list(text(/^\w[\w-]*$/, "the name of a kernel module", 60), { most: 64 }), []),
  sysctl: optional(dictionary(sysctlKey, text(/^\S(?:[^\p{Cc}]|\t)*$/u, "one line of text"), 256), {}),
  sysfs: optional(dictionary(sysfsPath, sysfsValue, 64), {}),
});
