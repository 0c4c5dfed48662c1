//! CouponService.

use tagma_core::{ErrorKind, access::Permission, message};
use tagma_delivery::coupon::{CouponCounts, CouponPool, CouponValue, HolderQuery};
use tagma_proto::pb::delivery::v1::{self as pb, coupon_service_server::CouponService};

use super::{super::rpc_table::rpc_table, leader::person};
use crate::{
    error::{Error, Result},
    service::{Context, delivery::LeaderEngine},
};

rpc_table! { CouponService for Context;
    quorum list_coupon_pools(pb::ListCouponPoolsRequest) => list_pools;
    quorum create_coupon_pool(pb::CreateCouponPoolRequest) => create_pool;
    quorum add_coupons(pb::AddCouponsRequest) => add;
    quorum set_coupon_expiry(pb::SetCouponExpiryRequest) => set_expiry;
    quorum set_coupon_value(pb::SetCouponValueRequest) => set_value;
    quorum release_coupons(pb::ReleaseCouponsRequest) => release;
    quorum delete_coupon_pool(pb::DeleteCouponPoolRequest) => delete_pool;
    quorum list_coupon_holders(pb::ListCouponHoldersRequest) => list_holders;
}

/// Rejects a change of coupon pools by a caller with a row scope. All senders share the pools, so
/// the change would reach people outside that scope.
fn authorize_change(context: &Context) -> Result<()> {
    if context.caller.row_scope().is_none() {
        return Ok(());
    }
    let message = message!(
        "scope_cannot_change_coupons",
        "with a row scope, you can use coupon pools but not change them: ask a user without one"
    );
    Err(Error::new(ErrorKind::PermissionDenied, message))
}

fn non_empty(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

async fn list_pools(
    context: &Context,
    _: pb::ListCouponPoolsRequest,
) -> Result<pb::ListCouponPoolsResponse> {
    let engine = LeaderEngine::get(context).await?;
    let mut pools = Vec::new();
    for one in engine.coupon_pools()? {
        pools.push(pool(context, one).await?);
    }
    Ok(pb::ListCouponPoolsResponse { pools })
}

async fn create_pool(
    context: &Context,
    request: pb::CreateCouponPoolRequest,
) -> Result<pb::CreateCouponPoolResponse> {
    authorize_change(context)?;
    let (engine, author) = (LeaderEngine::get(context).await?, context.author());
    let created = engine.create_coupon_pool(&author, &request.name, &request.title);
    let pool = Some(pool(context, created.await?).await?);
    Ok(pb::CreateCouponPoolResponse { pool })
}

async fn add(context: &Context, request: pb::AddCouponsRequest) -> Result<pb::AddCouponsResponse> {
    authorize_change(context)?;
    let engine = LeaderEngine::get(context).await?;
    let expires = non_empty(&request.expires);
    let result = engine.add_coupons(&request.pool, &request.codes, expires);
    let result = result.await?;
    Ok(pb::AddCouponsResponse {
        added: result.added,
        duplicates: result.duplicates,
        pool: Some(pool(context, result.pool).await?),
    })
}

async fn set_expiry(
    context: &Context,
    request: pb::SetCouponExpiryRequest,
) -> Result<pb::SetCouponExpiryResponse> {
    authorize_change(context)?;
    let engine = LeaderEngine::get(context).await?;
    let expires = non_empty(&request.expires);
    let changed = engine.set_coupon_expiry(&request.pool, request.upload, expires);
    let pool = Some(pool(context, changed.await?).await?);
    Ok(pb::SetCouponExpiryResponse { pool })
}

async fn set_value(
    context: &Context,
    request: pb::SetCouponValueRequest,
) -> Result<pb::SetCouponValueResponse> {
    authorize_change(context)?;
    let engine = LeaderEngine::get(context).await?;
    let value = match request.value {
        Some(value) => Some(CouponValue {
            amount: value.amount.try_into()?,
            table: value.table,
            column: value.column,
        }),
        None => None,
    };
    let changed = engine
        .set_coupon_value(&context.author(), &request.pool, value)
        .await?;
    Ok(pb::SetCouponValueResponse {
        pool: Some(pool(context, changed).await?),
    })
}

async fn release(
    context: &Context,
    request: pb::ReleaseCouponsRequest,
) -> Result<pb::ReleaseCouponsResponse> {
    authorize_change(context)?;
    let engine = LeaderEngine::get(context).await?;
    let pool = Some(pool(context, engine.release_coupons(&request.pool).await?).await?);
    Ok(pb::ReleaseCouponsResponse { pool })
}

async fn delete_pool(
    context: &Context,
    request: pb::DeleteCouponPoolRequest,
) -> Result<pb::DeleteCouponPoolResponse> {
    authorize_change(context)?;
    let engine = LeaderEngine::get(context).await?;
    engine.delete_coupon_pool(&request.pool).await?;
    Ok(pb::DeleteCouponPoolResponse {})
}

async fn list_holders(
    context: &Context,
    request: pb::ListCouponHoldersRequest,
) -> Result<pb::ListCouponHoldersResponse> {
    let oneid = Some(request.oneid).filter(|&oneid| oneid != 0);
    let query = HolderQuery {
        pool: request.pool,
        code: non_empty(&request.code).map(str::to_owned),
        person: oneid.map(person).transpose()?,
        cursor: request.cursor,
        limit: request.limit as usize,
    };
    if query.code.is_none() && query.person.is_none() {
        context.caller.require(Permission::ListMembers)?;
    }
    let (engine, viewer) = (LeaderEngine::get(context).await?, context.author());
    let access = context.delivery_access().await;
    let mut visible = engine.coupon_deliveries(&query.pool)?;
    visible.retain(|id| access.delivery(&engine, id).is_ok());
    let page = engine.coupon_holders(&viewer, &query, &visible).await?;
    let people = Vec::from_iter(page.holders.iter().map(|holder| holder.oneid));
    context.spend_people(&people).await?;
    let holders = page.holders.into_iter().map(|holder| pb::CouponHolder {
        code: holder.code,
        oneid: holder.oneid.get(),
        delivery: holder.delivery,
        campaign: holder.campaign,
        outcome: holder.outcome.name().to_owned(),
        sent_unix_us: holder.time,
    });
    Ok(pb::ListCouponHoldersResponse {
        holders: holders.collect(),
        next_cursor: page.next,
    })
}

fn counts(counts: CouponCounts) -> pb::CouponCounts {
    pb::CouponCounts {
        total: counts.total,
        available: counts.available,
        issued: counts.issued,
        expired: counts.expired,
        withheld: counts.withheld,
    }
}

async fn pool(context: &Context, mut pool: CouponPool) -> Result<pb::CouponPool> {
    let engine = LeaderEngine::get(context).await?;
    engine
        .conceal_coupon_column(&context.author(), &mut pool)
        .await?;
    let uploads = pool.uploads.into_iter().map(|upload| pb::CouponUpload {
        number: upload.number,
        added_unix_us: upload.added_at,
        expires: upload.expires.unwrap_or_default(),
        counts: Some(counts(upload.counts)),
    });
    Ok(pb::CouponPool {
        name: pool.name,
        title: pool.title,
        creator: pool.creator,
        created_unix_us: pool.created_at,
        counts: Some(counts(pool.counts)),
        uploads: uploads.collect(),
        value: pool.value.map(|value| pb::CouponValue {
            amount: value.amount.into(),
            table: value.table,
            column: value.column,
        }),
    })
}
