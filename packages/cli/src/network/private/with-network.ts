import type { Connection } from "../../base/context/connection.ts";
import { withFeature } from "../../base/context/with-feature.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export const withNetwork = <A>(call: Invocation, shell: Shell, use: (connection: Connection) => Promise<A>): Promise<A> =>
  withFeature("the commands of the private network", call, shell, use, "privateNetwork");
