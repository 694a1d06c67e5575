/** The question that makes an entrance ask a service for the front page of each route. Agents load it, so it holds no Schema. */

/** The question's body is the id of the service. */
export const frontPageTopic = "front-page";
/** An entrance waits so long for the answers, and leaves out those that come later. */
export const frontPageMs = 3_000;

export interface FrontPage {
  /** As `routeText` gives it. */
  readonly route: string;
  readonly status: number;
}
