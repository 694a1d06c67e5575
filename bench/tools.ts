/** Puts what `npm run test:tools` has fetched on the PATH. Import it first: some modules look for their programs as they load. */
import { useTools } from "../scripts/tools/environment.ts";

useTools();
