//! CSV exports that are safe to open in a spreadsheet.

use std::{fs, process::Command};

use anyhow::{Result, ensure};
use tagma_tests::harness::{Server, binary};

const MEMBERS: &str = "phone,nick\n13800000001,=1+1\n13800000002,@SUM(A1)\n13800000003,-2+A1\n\
                       13800000004,-5\n";

#[test]
fn formulas_are_neutralized_in_every_csv_export_unless_raw() -> Result<()> {
    let server = Server::start()?;
    let tagma = |arguments: &[&str]| -> Result<String> {
        let mut command = Command::new(binary()?);
        command.args(arguments).current_dir(server.folder());
        let output = command.env("TAGMA_ENDPOINT", server.client().endpoint());
        let output = output.output()?;
        ensure!(output.status.success(), "{arguments:?}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    };
    let run = |command: &str| tagma(&command.split(' ').collect::<Vec<_>>());
    fs::write(server.folder().join("members.csv"), MEMBERS)?;
    let tag = "tag: nick\nkind: text\nsource: members.nick\n";
    fs::write(server.folder().join("tag.yaml"), tag)?;
    run(
        "load members.csv --table members --kind attributes --id phone --normalize phone=phone:CN \
         --create",
    )?;
    run("apply -f tag.yaml")?;
    run("tag run")?;

    // Each row without its OneID, sorted.
    let rows = |csv: &str| {
        let rows = csv.lines().skip(1).filter_map(|line| line.split_once(','));
        let mut rows: Vec<&str> = rows.map(|(_, rest)| rest).collect();
        rows.sort_unstable_by_key(|row| row.rsplit(',').next());
        rows.join(" ")
    };
    let safe = "'=1+1,+8613800000001 '@SUM(A1),+8613800000002 '-2+A1,+8613800000003 \
                -5,+8613800000004";
    let members = "members TRUE --with nick --identifiers phone --out";
    assert_eq!(rows(&run(&format!("{members} -"))?), safe);
    let raw = run(&format!("{members} - --raw"))?;
    assert_eq!(rows(&raw), safe.replace('\'', ""));
    run(&format!("{members} out.csv --bom"))?;
    run("segment diff FALSE TRUE --with nick --identifiers phone --entered new.csv --bom")?;
    for file in ["out.csv", "new.csv"] {
        let text = fs::read_to_string(server.folder().join(file))?;
        assert!(text.starts_with("\u{feff}oneid,"), "{text}");
        assert_eq!(rows(&text), safe);
    }
    let query = "SELECT nick FROM members WHERE nick = '=1+1'";
    let csv = tagma(&["sql", query, "--output", "csv"])?;
    assert_eq!(csv, "nick\r\n'=1+1\r\n");
    let csv = tagma(&["sql", query, "--output", "csv", "--raw"])?;
    assert_eq!(csv, "nick\r\n=1+1\r\n");
    Ok(())
}
