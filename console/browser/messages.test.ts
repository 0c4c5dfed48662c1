// The server's errors and stored explanations are Chinese in the Chinese console.
import { expect, onTestFinished, test } from "vitest";
import { AccessService } from "@/api/gen/tagma/access/v1/access_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { PolicyService } from "@/api/gen/tagma/catalog/v1/policy_service_pb";
import { ClusterService } from "@/api/gen/tagma/cluster/v1/cluster_service_pb";
import { ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { TaskService } from "@/api/gen/tagma/delivery/v1/task_service_pb";
import { paths } from "@/app/paths";
import { errorText, loadMessages } from "@/i18n/errors";
import { api, languages, open, unique } from "./harness";

await loadMessages();

const HOUR_MS = 3_600_000;

/** The Chinese text of the error that `call` fails with. */
function chinese(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "no error",
    (error) => errorText("zh", error),
  );
}

test("errors of users, tokens, approvals and tasks are Chinese", async () => {
  const access = api(AccessService);
  const user = (name: string, password: string) =>
    access.createUser({ name, password, grant: { role: "auditor" } });
  expect(await chinese(user("marketer", "a long enough password"))).toBe(
    "用户“marketer”已存在，请换一个名称",
  );
  expect(await chinese(user(unique("short"), "a"))).toMatch(/^密码至少 \d+ 个字符/);
  expect(await chinese(user("a b", "a long enough password"))).toMatch(
    /^名称须为 1 到 \d+ 个小写字母/,
  );
  expect(await chinese(access.revokeToken({ id: "0".repeat(16) }))).toBe("该令牌不存在");
  expect(
    await chinese(api(PolicyService).controlChange({ id: 999_999n, action: "withdraw" })),
  ).toBe("变更申请“999999”不存在");
  expect(await chinese(api(TaskService).completeTask({ id: "a", outcome: "b" }))).toBe(
    "请选择一个跟进结果",
  );
});

test.each(languages)(
  "a delivery says why it waits, and its channel why it stays (%s)",
  async (language) => {
    const [channels, deliveries, name] = [
      api(ChannelService),
      api(DeliveryService),
      unique("quiet"),
    ];
    const { timezone: timeZone } = await api(ClusterService).status({});
    const clock = new Intl.DateTimeFormat("en-GB", { timeZone, timeStyle: "short" });
    const [from, to] = [-2, 2].map((hours) => clock.format(Date.now() + hours * HOUR_MS));
    await channels.saveChannel({
      json: JSON.stringify({ channel: name, kind: "sandbox", quiet_hours: { from, to } }),
    });
    const json = JSON.stringify({
      audience: "lifecycle = '沉睡' AND city = '上海'",
      channel: name,
      content: { text: "Hi" },
    });
    const id = (await deliveries.createDelivery({ json })).delivery?.id ?? "";
    onTestFinished(async () => {
      await deliveries.controlDelivery({ id, action: "cancel" });
      await api(DocumentService).deleteDocument({ kind: "channel", name });
    });
    expect(await chinese(api(DocumentService).deleteDocument({ kind: "channel", name }))).toBe(
      `触达 ${id} 正在使用渠道“${name}”，请先取消它`,
    );

    const tab = await open({ language, path: paths.delivery(id) });
    const banner =
      language === "zh"
        ? `当前为免打扰时段，将于 ${to} 继续发送`
        : `Waiting for the quiet hours to end at ${to}`;
    await tab.page.getByRole("status").getByText(banner, { exact: true }).waitFor();
    expect(await tab.axe()).toEqual([]);
    const directory = process.env.TAGMA_SCREENSHOTS;
    if (directory) await tab.page.screenshot({ path: `${directory}/quiet-hours-${language}.png` });
  },
);
