/** The settings of the component `wheelhouse`. Its files are the wheels. */
import { list, record, text, truth } from "../format/shape.ts";

export const wheelhouseFolder = "/var/lib/aether-ops/wheelhouse";

/** No option, path or URL: pip would run the code of a source tree. */
export const requirement = text(
  /^[A-Za-z0-9][\w.-]*(?:\[[\w,. -]+\])?(?: ?[<>=!~][\w <>=!~.,*+-]+)?$/,
  "a name with optional versions, such as requests>=2.31",
  200,
);

export const wheelhouseSettings = record({
  requirements: list(requirement),
  /** Whether /etc/pip.conf makes it the only source of pip. */
  configurePip: truth,
});
