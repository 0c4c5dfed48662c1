// Opens the tag builder from the URL: a draft, a stored tag, a copy, a template or SQL.
import { Alert, Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Lock, SearchX } from "lucide-react";
import { type ReactNode, useMemo, useState } from "react";
import { asTable, usePurchase } from "@/api/businessEvents";
import { useTags } from "@/api/catalog";
import type { Document } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { useSession } from "@/api/session";
import { Link, useFragment, useFragmentValue } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { useCommon } from "@/i18n";
import { currentLanguage } from "@/i18n/language";
import { Empty } from "@/ui/Empty";
import { Loaded, Loading } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { mayCreateTags, mayManageTag } from "../tags/access";
import { parseDocument, useTagDocument } from "../tags/document";
import { useT as useTagsT } from "../tags/texts";
import { Builder } from "./Builder";
import { readDraft } from "./draft";
import { type TagForm, withSource } from "./form";
import { asCopy, fromDocument } from "./fromDocument";
import { serverSyntax } from "./syntax";
import { newForm, withFreeName } from "./templates";
import { useT } from "./texts";

function Frame({ children }: { children: ReactNode }) {
  const words = useTagsT();
  return (
    <Page title={words("title")} readPoint={false}>
      {children}
    </Page>
  );
}

/** The draft lives in the URL from the first change on. Until then, the form is `initial`. */
function Draft({ initial, saved }: { initial: TagForm; saved?: Document }) {
  const t = useT();
  const [text, setText] = useFragment("draft");
  // Keeps the objects of the user's own edits, so that unchanged cards are not rendered again.
  const [edited, setEdited] = useState<{ text: string; form: TagForm }>();
  const draft = useMemo(
    () => (edited?.text === text ? edited.form : readDraft(text)),
    [edited, text],
  );
  function change(form: TagForm) {
    const next = JSON.stringify(form);
    setEdited({ text: next, form });
    setText(next);
  }
  const notice = text && !draft && <Alert color="yellow">{t("damaged")}</Alert>;
  return (
    <Builder
      form={draft ?? initial}
      onChange={change}
      saved={saved}
      notice={notice}
      onDiscard={() => setText(undefined)}
    />
  );
}

function NewTag({ template, sql }: { template?: string; sql?: string }) {
  const tags = useTags();
  const { purchase, isPending } = usePurchase();
  // Loaded once: the form must not change under the user, or when the tag is published.
  const initial = useQuery({
    queryKey: ["new tag", template, sql],
    enabled: !template || !(isPending || tags.isPending),
    gcTime: 0,
    async queryFn(): Promise<TagForm> {
      const language = currentLanguage();
      const taken = tags.data?.tags.map(({ name }) => name) ?? [];
      const form = withFreeName(newForm(language, template), language, taken);
      if (sql !== undefined) return { ...form, method: "sql", sql };
      return purchase ? withSource(form, asTable(purchase)) : form;
    },
  });
  if (initial.data) return <Draft initial={initial.data} />;
  return (
    <Frame>
      <Loading height={320} />
    </Frame>
  );
}

function StoredTag({ name, copy }: { name: string; copy: boolean }) {
  const [t, common, session] = [useT(), useCommon(), useSession()];
  const query = useTagDocument(name);
  // A failed refresh must not close the form.
  const [saved, setSaved] = useState<Document>();
  const newest = query.data?.documents[0];
  if (newest && newest !== saved) setSaved(newest);
  const opened = useQuery({
    queryKey: ["tag form", name, saved?.revision, copy],
    enabled: saved !== undefined,
    placeholderData: (previous) => previous,
    async queryFn() {
      const form = await fromDocument(
        parseDocument(saved?.json ?? ""),
        saved?.revision ?? 0n,
        serverSyntax,
      );
      return copy
        ? asCopy(form, (title, code) =>
            useT.in(code === "zh" ? "zh" : "en")("copyTitle", { name: title }),
          )
        : form;
    },
  });
  if (!saved)
    return (
      <Frame>
        <Loaded query={query} empty={<Empty icon={SearchX} title={t("notFound")} />}>
          {() => null}
        </Loaded>
      </Frame>
    );
  if (!opened.data)
    return (
      <Frame>
        <Loaded query={opened}>{() => null}</Loaded>
      </Frame>
    );
  const fromRepository = !copy && saved.origin !== "console";
  if (fromRepository || !mayManageTag(session, opened.data.method, "console")) {
    const duplicate = (
      <Button
        variant="default"
        component={Link}
        to={withFragment(paths.tagBuilder(), { copy: name })}
      >
        {common("duplicate")}
      </Button>
    );
    return (
      <Frame>
        <Empty
          icon={Lock}
          title={t("forbidden")}
          description={fromRepository && t("repository")}
          action={fromRepository && duplicate}
        />
      </Frame>
    );
  }
  return <Draft initial={opened.data} saved={copy ? undefined : saved} />;
}

export default function Screen() {
  const [t, session] = [useT(), useSession()];
  const [edit, copy, template, sql] = [
    useFragmentValue("edit"),
    useFragmentValue("copy"),
    useFragmentValue("template"),
    useFragmentValue("sql"),
  ];
  const name = edit ?? copy;
  if (!mayCreateTags(session))
    return (
      <Frame>
        <Empty icon={Lock} title={t("forbidden.new")} />
      </Frame>
    );
  return name ? (
    <StoredTag key={`${edit}/${copy}`} name={name} copy={!edit} />
  ) : (
    <NewTag template={template} sql={sql} />
  );
}
