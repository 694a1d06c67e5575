/** Ids may have slashes, and a parameter of HttpApi is one segment: the rest of such a path is folded into one before it is routed. */
import { pathPattern, type RoutePolicy } from "../kernel/route.ts";
import { allRoutes } from "./routes.ts";

/** `/v1/settings/app/theme` → `/v1/settings/app%2Ftheme`; other paths stay as they are. `pathname` is without its query. */
export function foldRest(
  pathname: string,
  route: RoutePolicy | undefined = allRoutes.find(({ path }) => pathPattern(path).test(pathname)),
): string {
  if (route?.path.endsWith("...}") !== true) return pathname;
  const segments = pathname.split("/");
  const rest = segments.splice(route.path.split("/").length - 1);
  return [...segments, rest.join("%2F")].join("/");
}
