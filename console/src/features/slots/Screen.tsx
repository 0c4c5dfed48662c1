// The list of slots, or the page of one.
import { Button } from "@mantine/core";
import { GalleryHorizontal, Plus } from "lucide-react";
import type { Slot } from "@/api/gen/tagma/slot/v1/slot_service_pb";
import { useAdvanced } from "@/app/advanced";
import { NotFound } from "@/app/Fallbacks";
import { go, Link, useParam } from "@/app/navigation";
import { paths } from "@/app/paths";
import { GoalWords } from "@/features/deliveries/MessageView";
import { useT as useFormT } from "@/features/delivery-form/texts";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { type Draft, draftOf, titleOf } from "./draft";
import { useCanDefine, useSlots } from "./queries";
import { SlotPage } from "./SlotPage";
import { useT } from "./texts";

function SlotTable({ slots }: { slots: Slot[] }) {
  const t = useT();
  const formText = useFormT();
  const common = useCommon();
  const f = useFormat();
  const columns: (Column<Draft> | false)[] = [
    {
      key: "title",
      header: common("name"),
      cell: ({ slot, title }) => (
        <Link plain to={paths.slot(slot)}>
          {titleOf({ name: slot, title })}
        </Link>
      ),
    },
    useAdvanced() && { key: "code", header: t("code"), cell: ({ slot }) => slot },
    {
      key: "offers",
      header: t("offers"),
      cell: ({ offers }) => f.list(offers.map(titleOf)) || common("none"),
    },
    {
      key: "holdout",
      header: formText("holdout"),
      cell: ({ holdout }) => (holdout ? `${holdout}%` : common("none")),
    },
    { key: "goal", header: formText("goal"), cell: ({ goal }) => <GoalWords goal={goal} /> },
  ];
  return (
    <DataTable
      label={t("title")}
      rows={slots.map(({ json, revision }) => draftOf(JSON.parse(json), revision))}
      columns={columns.filter((column) => column !== false)}
      rowKey={({ slot }) => slot}
      onRowClick={({ slot }) => go(paths.slot(slot))}
      empty={<Empty icon={GalleryHorizontal} title={t("empty")} description={t("empty.note")} />}
    />
  );
}

export default function Screen() {
  const t = useT();
  const name = useParam("name");
  const query = useSlots();
  const canDefine = useCanDefine();
  if (name !== undefined) {
    const slot = query.data?.slots.find((each) => each.name === name.toLowerCase());
    if (slot) return <SlotPage key={slot.name} listed={slot} />;
    if (query.isSuccess && !query.isFetching) return <NotFound />;
    return (
      <Page title={name} parent={{ label: t("title"), to: paths.slots() }} readPoint={false}>
        <Loaded query={query}>{() => null}</Loaded>
      </Page>
    );
  }
  const create = canDefine && (
    <Button component={Link} to={paths.newSlot()} leftSection={<Plus size={16} />}>
      {t("new")}
    </Button>
  );
  return (
    <Page title={t("title")} description={t("about")} readPoint={false} actions={create}>
      <Section flush>
        <Loaded query={query}>{({ slots }) => <SlotTable slots={slots} />}</Loaded>
      </Section>
    </Page>
  );
}
