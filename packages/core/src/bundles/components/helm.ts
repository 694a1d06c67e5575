/** The settings of the component `helm`. Its one file is the program. */
import { record, text } from "../format/shape.ts";

export const helmVersion = text(/^v\d+\.\d+\.\d+(?:-[\w.]+)?$/, "a version of Helm, such as v3.21.0", 64);

export const helmSettings = record({ version: helmVersion });
