/** The sections `wheelhouse`, `onramp` and `aether_ops` of a role's spec. The last two are those of aether-ops-bootstrap. */
import { accountName } from "../components/service-account.ts";
import { requirement } from "../components/wheelhouse.ts";
import {
  content,
  fileMode,
  line,
  list,
  optional,
  record,
  refine,
  refused,
  relativePath,
  text,
  truth,
  url,
} from "../format/shape.ts";
import { gitRef, gitRepository } from "./containers.ts";

export const wheelhouse = record({
  requirements: list(requirement, { least: 1 }),
  index_url: optional(url),
  python: optional(text(/^3\.\d{1,2}$/, "a version of Python, such as 3.11")),
  configure_pip: optional(truth, true),
});

const patch = refine(
  record({ target: relativePath, source: optional(line), content: optional(content), file_mode: optional(fileMode) }),
  (one, fault) => {
    if ((one.source === undefined) === (one.content === undefined)) fault([], "needs either source or content");
    return one;
  },
);

export const onramp = record({
  repo: gitRepository,
  ref: optional(gitRef),
  recurse_submodules: optional(truth, false),
  patches: optional(list(patch, { unique: ({ target }) => target }), []),
});

const fromSource = refused("a build from source is not reproducible", "build aether-ops yourself, and name the result as source");

export const aetherOps = record({
  version: text(/^\w[\w.+-]*$/, "a version, such as v0.4.5", 64),
  source: optional(line),
  repo: optional(text(/^\w[\w.-]*\/\w[\w.-]*$/, "OWNER/NAME on GitHub", 140), "aether-gui/aether-ops"),
  ref: fromSource,
  frontend_ref: fromSource,
  onramp_user: optional(accountName, "aether"),
  onramp_password: refused("everybody who has the role bundle could read it", "install with --secret onramp-password=FILE"),
});
