// Saves a campaign. One that has started is first checked, so that the user can confirm the effect.
import { useMutation } from "@tanstack/react-query";
import { call, problemOf, write } from "@/api";
import { type Campaign, CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { documentOf, type Journey } from "@/features/campaigns/graph";
import { standingSegment } from "./standing";

/** The step that an error of the server is about, and what is wrong with it. */
export function stepProblem(error: unknown) {
  const diagnostic = problemOf(error).detail?.diagnostic;
  if (diagnostic?.id !== "in_step") return undefined;
  const { step: id = "", error: text = "" } = diagnostic.arguments;
  return { id, text, detail: diagnostic.nested.error };
}

export function useSave(saved: Campaign | undefined, revision: bigint | undefined) {
  const method = CampaignService.method.saveCampaign;
  async function commit(journey: Journey, moves = false) {
    await write(method, { json: JSON.stringify(documentOf(journey)), revision });
    if (moves)
      await write(CampaignService.method.controlCampaign, {
        name: journey.campaign,
        action: "move",
      });
    go(paths.campaign(journey.campaign), { replace: true });
  }
  /** Returns the plan if it needs a confirmation, and has saved otherwise. */
  async function mutationFn(journey: Journey) {
    if (saved?.version) {
      const json = JSON.stringify(documentOf(journey));
      const plan = await call(method, { json, revision, dryRun: true });
      if (plan.edit?.effect !== "none") return plan;
      return void go(paths.campaign(saved.name), { replace: true });
    }
    const { enters } = journey.start;
    const start = enters ? { enters: await standingSegment(enters) } : journey.start;
    return void (await commit({ ...journey, start }));
  }
  return { save: useMutation({ mutationFn }), commit };
}
