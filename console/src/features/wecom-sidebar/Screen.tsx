// The page in WeCom's chat sidebar: asks the WeCom client whose chat is open.
import { Box } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { getCurExternalContact, register } from "@wecom/jssdk";
import { call } from "@/api";
import { SidebarService } from "@/api/gen/tagma/access/v1/sidebar_service_pb";
import { Loaded } from "@/ui/Loaded";
import { Customer } from "./Customer";
import { isInWecom, Notice } from "./Notice";
import { useT } from "./texts";

/** The customer as `type:value`, or the WeCom client's error. */
async function readChat(): Promise<{ person?: string; problem?: string }> {
  // Requested first, because the SDK would leave an error of its callback unhandled.
  const [{ settings, corpId, agentId }, signed] = await Promise.all([
    call(SidebarService.method.getSidebar, {}),
    call(SidebarService.method.signSidebarPage, { url: location.href.split("#")[0] }),
  ]);
  register({
    corpId,
    agentId: String(agentId),
    jsApiList: ["getCurExternalContact"],
    getAgentConfigSignature: async () => ({
      timestamp: String(signed.timestampSeconds),
      nonceStr: signed.nonce,
      signature: signed.signature,
    }),
  });
  return await getCurExternalContact().then(
    ({ userId }) => ({ person: `${settings?.identifier}:${userId}` }),
    (error: { errMsg?: string }) => ({ problem: error.errMsg ?? String(error) }),
  );
}

export default function Screen() {
  const t = useT();
  const chat = useQuery({ queryKey: ["wecom chat"], queryFn: readChat, enabled: isInWecom() });
  return (
    <Box component="main" h="100vh" p="sm" bg="var(--surface-sunken)" style={{ overflowY: "auto" }}>
      {isInWecom() ? (
        <Loaded query={chat}>
          {({ person, problem = "" }) =>
            person ? (
              <Customer key={person} person={person} />
            ) : (
              <Notice title={t("noChat")} description={t("noChat.note", { problem })} />
            )
          }
        </Loaded>
      ) : (
        <Notice title={t("outside")} />
      )}
    </Box>
  );
}
