import type { GitSourceShown } from "@aether/core/internal/sources/git-source/show";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** The source that the command names, or the only one. */
export const withSource = <A>(
  call: Invocation,
  shell: Shell,
  use: (api: Api, source: GitSourceShown) => Promise<A>,
): Promise<A> =>
  withConnection(call, shell, async ({ api }) => {
    const name = call.args["name"];
    const [source, ...others] =
      name === undefined ? (await clientOf(api).git.list()).sources : [await clientOf(api).git.get(name)];
    if (source === undefined) throw new Failure(exit.notFound, "there is no git source", "to add one: aether git add URL");
    if (others.length > 0)
      throw usage("there are several git sources", `name one: ${[source, ...others].map((each) => each.name).join(", ")}`);
    return use(api, source);
  });
