/** Such as `1.5 GiB`. */
export function sizeText(bytes: number): string {
  const units = ['KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(units.length, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const unit = units[power - 1];
  return unit === undefined ? `${String(bytes)} B` : `${(bytes / 1024 ** power).toFixed(1)} ${unit}`;
}
