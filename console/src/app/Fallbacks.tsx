// What stands in for a screen that is unknown, forbidden or broken.
import { Button } from "@mantine/core";
import { FileQuestion, Lock, TriangleAlert } from "lucide-react";
import { Empty } from "@/ui/Empty";
import { Page } from "@/ui/Page";
import { Link } from "./navigation";
import { paths } from "./paths";
import { useT } from "./texts";

export function NotFound() {
  const t = useT();
  const action = (
    <Button component={Link} to={paths.overview()} variant="default">
      {t("notFound.action")}
    </Button>
  );
  return (
    <Page title="Tagma" readPoint={false}>
      <Empty icon={FileQuestion} title={t("notFound.title")} action={action} />
    </Page>
  );
}

export function Denied({ permission }: { permission: string }) {
  const t = useT();
  return (
    <Page title="Tagma" readPoint={false}>
      <Empty
        icon={Lock}
        title={t("denied.title")}
        description={t("denied.description", { permission })}
      />
    </Page>
  );
}

export function Crashed() {
  const t = useT();
  const action = (
    <Button variant="default" onClick={() => location.reload()}>
      {t("crash.reload")}
    </Button>
  );
  return (
    <Page title="Tagma" readPoint={false}>
      <Empty
        icon={TriangleAlert}
        title={t("crash.title")}
        description={t("crash.description")}
        action={action}
      />
    </Page>
  );
}
