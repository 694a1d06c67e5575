export { numberFault } from "@aether/core/setting/number-fault";
