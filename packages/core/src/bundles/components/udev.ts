/** The component `udev`. Its settings are the spec's section of that name. */
import { content, dictionary, optional, record, text } from "../format/shape.ts";

export const udevSettings = record({
  /** By their names in /etc/udev/rules.d. udev passes over any other suffix. */
  rules: optional(dictionary(text(/^\w[\w.-]*\.rules$/, "a file name that ends in .rules", 100), content, 64), {}),
});
