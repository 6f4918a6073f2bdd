<Bins><Bin pid="22" name="photon">
  <Layer id="0" r_edges="0,5,10,30" n_bin_alpha="1"/>
  <Layer id="1" r_edges="0,4,16" n_bin_alpha="4"/>
  <Layer id="2" r_edges="0,5,10,30" n_bin_alpha="1"/>
</Bin></Bins>
