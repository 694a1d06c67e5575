/** How a node reports that a start waits for a service. The service's id follows. Agents load this, so it holds no Schema. */
export const waitsForService = "it waits for a healthy instance of ";
