//! Fixed insights of the fake cluster.

use tagma_proto::pb::insight::v1::{
    Bin, Cohort, CompareRequest, CompareResponse, DistributionRequest, DistributionResponse,
    FunnelBar, FunnelRequest, FunnelResponse, Group, GroupCounts, Overlap, Ratio, RetentionRequest,
    RetentionResponse, SuggestValuesRequest, TagDistribution, TagInfo, TgiRequest, TgiResponse,
    ValueTgi, group::Values, insight_service_server::InsightService,
};
use tonic::{Request, Response, Status};

use crate::{AS_OF, Fake};

fn city() -> TagInfo {
    TagInfo {
        name: "city".to_owned(),
        kind: "category".to_owned(),
        display: [("zh".to_owned(), "城市".to_owned())].into(),
        version: 2,
        several_values: false,
    }
}

fn value(text: &str) -> Option<Group> {
    let values = Some(Values::Value(text.to_owned()));
    Some(Group { values })
}

/// A distribution over a city and a bin, each with these people per audience.
fn distribution(city_people: &[u64], bin_people: &[u64]) -> TagDistribution {
    let bin = Bin {
        low: "0".to_owned(),
        high: "9.5".to_owned(),
        closed: true,
    };
    let bin = Group {
        values: Some(Values::Bin(bin)),
    };
    let group = |group, counts: &[u64]| GroupCounts {
        group,
        counts: counts.to_vec(),
    };
    let both = city_people.iter().zip(bin_people);
    TagDistribution {
        tag: Some(city()),
        with_value: both.map(|(a, b)| a + b).collect(),
        groups: vec![
            group(value("上海"), city_people),
            group(Some(bin), bin_people),
        ],
        summary: None,
    }
}

#[tonic::async_trait]
impl InsightService for Fake {
    not_scripted!(suggest_values, SuggestValuesRequest);

    async fn distribution(
        &self,
        _: Request<DistributionRequest>,
    ) -> Result<Response<DistributionResponse>, Status> {
        self.enter("distribution")?;
        Ok(Response::new(DistributionResponse {
            count: 10,
            population: 40,
            tags: vec![distribution(&[6], &[2])],
            log_index: 42,
            as_of_unix_us: AS_OF,
            elapsed_us: 412,
            warnings: Vec::new(),
            warning_details: Vec::new(),
        }))
    }

    async fn tgi(&self, _: Request<TgiRequest>) -> Result<Response<TgiResponse>, Status> {
        self.enter("tgi")?;
        let tested = ValueTgi {
            tag: "city".to_owned(),
            group: value("上海"),
            target: 30,
            target_with_value: 100,
            baseline: 200,
            baseline_with_value: 1_000,
            rest: 170,
            rest_with_value: 900,
            tgi: Some(150.0),
            tgi_of_all: Some(120.0),
            ratio: Some(Ratio {
                value: 1.5,
                low: 1.25,
                high: 1.75,
            }),
            z: Some(2.5),
            p: Some(0.0125),
            q: Some(0.025),
        };
        let undefined = ValueTgi {
            tag: "city".to_owned(),
            group: value("杭州"),
            ..ValueTgi::default()
        };
        Ok(Response::new(TgiResponse {
            target: 110,
            baseline: 1_100,
            rest: 990,
            tags: vec![city()],
            values: vec![tested, undefined],
            left_out: vec!["street".to_owned()],
            log_index: 42,
            as_of_unix_us: AS_OF,
            elapsed_us: 412,
            warnings: Vec::new(),
            warning_details: Vec::new(),
        }))
    }

    async fn compare(
        &self,
        _: Request<CompareRequest>,
    ) -> Result<Response<CompareResponse>, Status> {
        self.enter("compare")?;
        let overlap = |audiences: &[u32], count| Overlap {
            audiences: audiences.to_vec(),
            exactly: true,
            count,
        };
        let overlaps = [(&[][..], 25), (&[0], 5), (&[1], 3), (&[0, 1], 7)];
        Ok(Response::new(CompareResponse {
            counts: vec![12, 10],
            population: 40,
            overlaps: overlaps.map(|(sets, count)| overlap(sets, count)).to_vec(),
            tags: vec![distribution(&[6, 5], &[2, 0])],
            log_index: 42,
            as_of_unix_us: AS_OF,
            elapsed_us: 412,
            warnings: Vec::new(),
            warning_details: Vec::new(),
        }))
    }

    async fn funnel(&self, _: Request<FunnelRequest>) -> Result<Response<FunnelResponse>, Status> {
        self.enter("funnel")?;
        let bar = |step: &str, count| FunnelBar {
            step: format!("event = '{step}'"),
            count,
            segment: format!("came to {step}"),
        };
        Ok(Response::new(FunnelResponse {
            count: 40,
            population: 50,
            bars: vec![bar("view", 20), bar("pay", 5)],
            groups: Vec::new(),
            tags: vec![distribution(&[30, 16, 4], &[10, 4, 1])],
            log_index: 42,
            as_of_unix_us: AS_OF,
            elapsed_us: 412,
            warnings: Vec::new(),
            warning_details: Vec::new(),
        }))
    }

    async fn retention(
        &self,
        _: Request<RetentionRequest>,
    ) -> Result<Response<RetentionResponse>, Status> {
        self.enter("retention")?;
        let cohort = |day: &str, count, returned: &[u64]| Cohort {
            day: day.to_owned(),
            count,
            returned: returned.to_vec(),
            segment: "did".to_owned(),
            again: "came".to_owned(),
        };
        Ok(Response::new(RetentionResponse {
            population: 50,
            cohorts: vec![
                cohort("1998-06-22", 8, &[6, 2]),
                cohort("1998-06-29", 0, &[0]),
            ],
            log_index: 42,
            as_of_unix_us: AS_OF,
            elapsed_us: 412,
            warnings: Vec::new(),
            warning_details: Vec::new(),
        }))
    }
}
